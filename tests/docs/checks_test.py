"""Shows that each check of the manual catches the mistake it is meant for."""
import pathlib
import tempfile
import unittest

import check_pages
import manual
import run_examples


class Output(unittest.TestCase):
    def test_only_spacing_and_ellipses_may_differ(self):
        self.assertTrue(manual.matches("a  b\n…\nd\n", "a b\nc1\nc2\nd"))
        self.assertFalse(manual.matches("7\n", "17"))
        self.assertFalse(manual.matches("7\n", "7\nwarning"))
        self.assertFalse(manual.matches("", "error"))
        self.assertFalse(manual.matches("a…c\n", "ab"))


class Examples(unittest.TestCase):
    def run_page(self, text):
        with tempfile.TemporaryDirectory() as folder:
            page = pathlib.Path(folder) / "page.md"
            page.write_text(text)
            return run_examples.run_page(page, pathlib.Path(folder), "S2-unknown-00000000-")

    def test_a_page_is_one_session_with_its_files(self):
        text = "```js\n// a.mjs\n```\n```console\n$ x=a\n$ cat \\\n  $x.mjs\n// a.mjs\n```\n"
        self.assertEqual(self.run_page(text), (2, None))

    def test_output_of_a_background_job_is_awaited(self):
        self.assertEqual(self.run_page("```console\n$ (sleep 0.1; echo up) &\nup\n```\n"), (1, None))

    def test_wrong_output_fails_at_its_line(self):
        passed, failure = self.run_page("```console\n$ true\n$ echo 1\n2\n```\n")
        self.assertEqual(passed, 1)
        self.assertIn("page.md:3: $ echo 1", failure)

    def test_the_exit_status_must_be_the_stated_one(self):
        self.assertIn("exit status 1", self.run_page("```console\n$ false\n```\n")[1])
        self.assertIn("exit status 0", self.run_page("```console\n$ true # exits with 1\n```\n")[1])

    def test_no_command_reaches_the_default_node_port(self):
        self.assertIn("--node", self.run_page("```console\n$ perdure cluster drain a\n```\n")[1])


class Pages(unittest.TestCase):
    def test_missing_files_and_headings(self):
        page = "[a](glossary.md#server)\n[b](none.md)\n[c](glossary.md#none)\n"
        self.assertEqual([line for line, _ in check_pages.broken_links(check_pages.INDEX, page)], [2, 3])

    def test_old_words_outside_identifiers(self):
        page = "`story`, tests/plants and wal.no_room\nBad Weather.\nan example\n"
        self.assertEqual([line for line, _ in check_pages.old_words(page)], [2])

    def test_flags_that_the_help_lacks(self):
        page = "`perdure log dump --from 1`\nperdure log dump \\\n  --fro 1\n"
        self.assertEqual(list(check_pages.unknown_flags(page, lambda _: "--from N")),
                         [(2, "perdure log dump has no flag --fro")])

    def test_advice_to_run_a_command_that_does_not_exist(self):
        source = "// `perdure log cut`\nsay(\"run 'perdure log dump'\");\nsay(\"run 'perdure log cut --all'\");\n"
        self.assertEqual(list(check_pages.unknown_advice(source, lambda _: "SUBCOMMAND\n  log \n  dump \n")),
                         [(3, "there is no command 'perdure log cut'")])


if __name__ == "__main__":
    unittest.main()
