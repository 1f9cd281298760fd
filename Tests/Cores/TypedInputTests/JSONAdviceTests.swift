import EventModel
import Testing
import TypedInput

@Suite struct JSONAdviceTests {
    @Test(arguments: [
        ("{\"a\": [1,\n]}", "unexpected character in line 2: remove the comma before the closing bracket"),
        ("{\n// note\n}", "unexpected character in line 2: JSON has no comments, so remove this one"),
        ("{'a': 1}", "unexpected character in line 1: write double quotes instead of single ones"),
        (" ", "unexpected end of text in line 1: the text is empty"),
    ])
    func aMistakeInJSONHasItsLineAndItsFix(text: String, words: String) {
        #expect(JSONReader.firstError(in: Array(text.utf8))?.words(in: Array(text.utf8)) == words)
    }
}
