import SansIO
import Testing
import XMLReader

@Suite struct XMLElementTests {
    private func code(_ text: String) -> String? { XMLElement.document(Array(text.utf8)).first("Code")?.text }

    @Test(arguments: [
        #"<Error><Code xml:lang="en">a&lt;é</Code></Error>"#,
        #"<e:Error xmlns:e="urn:x"><e:Code >a&#60;&#xE9;</e:Code ></e:Error>"#,
        "<Error><!-- <Code>no</Code> --><Code><![CDATA[a<é]]></Code></Error>",
        "\u{FEFF}\r\n<?xml version=\"1.0\"?><Code>a&lt;é</Code>",
        "<Response><Error><Code>a&lt;é</Code><Message>trunc",
    ])
    func everySpellingOfAnElementIsFound(text: String) {
        #expect(XMLElement.isXML(Array(text.utf8)))
        #expect(code(text) == "a<é")
    }

    @Test func incompleteElementsAndDeclaredEntitiesAreNotRead() {
        #expect(code("<Error><Code>Thrott") == nil)
        #expect(code(#"<!DOCTYPE Code [<!ENTITY a "b">]><Code>&a;</Code>"#) == nil)
        #expect(code("") == nil)
    }

    @Test(arguments: [31, 32, 100_000])
    func depthIsLimited(levels: Int) {
        let text = String(repeating: "<a>", count: levels) + "<Code/>" + String(repeating: "</a>", count: levels)
        #expect(code(text) == (levels < 32 ? "" : nil))
    }

    @Test func laterCorruptionKeepsCompleteElements() {
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<2_000 {
            var rest = Array(#"<Message a="b">c&amp;<![CDATA[d]]><e/></Message></Error>"#.utf8)
            rest[Int.random(in: rest.indices, using: &generator)] = UInt8.random(in: 0...255, using: &generator)
            #expect(XMLElement.document(Array("<Error><Code>x</Code>".utf8) + rest).first("Code")?.text == "x")
        }
    }
}
