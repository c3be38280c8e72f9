// The XML documents of S3 and STS.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace pugi {
class xml_document;
}

namespace perdure::s3 {

// A malformed or truncated document has no elements.
class Xml {
 public:
  explicit Xml(std::string_view text);
  ~Xml();
  Xml(const Xml&) = delete;
  Xml& operator=(const Xml&) = delete;

  std::string_view root() const;
  // The text of the first element at a path below the root, such as "Error/Code"; or "".
  std::string text(const char* path) const;
  // The text at the path `field` in each child named `element` of the root, or of its child
  // `parent`.
  std::vector<std::string> texts(const char* element, const char* field,
                                 const char* parent = "") const;

 private:
  std::unique_ptr<pugi::xml_document> document_;
};

// The body of CompleteMultipartUpload. Parts are numbered from 1.
std::string completion_document(std::span<const std::string> part_etags);

}  // namespace perdure::s3
