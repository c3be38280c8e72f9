#include "engine/s3/xml.h"

#include <pugixml.hpp>

namespace perdure::s3 {

Xml::Xml(std::string_view text) : document_(std::make_unique<pugi::xml_document>()) {
  // A key may consist of spaces. pugixml expands no entities other than the predefined ones.
  const unsigned options = pugi::parse_default | pugi::parse_ws_pcdata_single;
  if (!document_->load_buffer(text.data(), text.size(), options, pugi::encoding_utf8)) {
    document_->reset();
  }
}

Xml::~Xml() = default;

std::string_view Xml::root() const { return document_->document_element().name(); }

std::string Xml::text(const char* path) const {
  return document_->document_element().first_element_by_path(path).text().get();
}

std::vector<std::string> Xml::texts(const char* element, const char* field,
                                    const char* parent) const {
  std::vector<std::string> found;
  const pugi::xml_node list = document_->document_element().first_element_by_path(parent);
  for (const pugi::xml_node child : list.children(element)) {
    found.emplace_back(child.first_element_by_path(field).text().get());
  }
  return found;
}

std::string completion_document(std::span<const std::string> part_etags) {
  struct Writer : pugi::xml_writer {
    void write(const void* bytes, std::size_t size) override {
      text.append(static_cast<const char*>(bytes), size);
    }
    std::string text;
  } writer;
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("CompleteMultipartUpload");
  root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  unsigned number = 0;
  for (const std::string& etag : part_etags) {
    pugi::xml_node part = root.append_child("Part");
    part.append_child("PartNumber").text() = ++number;
    part.append_child("ETag").text() = etag.c_str();
  }
  document.save(writer, "", pugi::format_raw);
  return writer.text;
}

}  // namespace perdure::s3
