import EventModel
import SansIO
import Testing

/// spec: patterns §1.3
@Suite struct JSONCompactionTests {
    private func compact(_ text: String) throws(JSONError) -> String {
        var output: [UInt8] = []
        try JSONCompaction.appendObject(Array(text.utf8), to: &output)
        return String(decoding: output, as: UTF8.self)
    }

    @Test(arguments: [
        ("{}", "{}"), (" { } ", "{}"), ("{ \"a\" : 1 }", "{\"a\":1}"),
        ("{\n\t\"b\" : [ ] , \"a\" : { } , \"b\":[ 1 , 2 ]\r\n}", "{\"b\":[],\"a\":{},\"b\":[1,2]}"),
        ("{\"a\": [ [ ] , [ { } , { \"x\" : null } ] , true , false ] }", "{\"a\":[[],[{},{\"x\":null}],true,false]}"),
        ("{\"n\" : [3.0e2 , 1.10 , -0 , 1E+5] }", "{\"n\":[3.0e2,1.10,-0,1E+5]}"),
        ("{\"s p\" : \" keep  \\n \\u0041 \\/ é 🚀 \" }", "{\"s p\":\" keep  \\n \\u0041 \\/ é 🚀 \"}"),
    ])
    func whiteSpaceBetweenTokensGoes(_ text: String, _ expected: String) throws {
        #expect(try compact(text) == expected)
    }

    @Test(arguments: ["", "[]", "1", "null", "\"{}\"", "{", "{}x", "{\"a\":01}", "{\"a\":1,}"])
    func whatIsNoObjectIsRefused(_ text: String) {
        var output = Array("kept".utf8)
        #expect(throws: JSONError.self) { try JSONCompaction.appendObject(Array(text.utf8), to: &output) }
        #expect(output == Array("kept".utf8))
    }

    @Test(arguments: [UInt64](1...3)) func compactionIsIdempotentAndKeepsTheValue(_ seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        func value(_ depth: Int) -> String {
            let blank = [" ", "", "\n", "\t "][Int.random(in: 0..<4, using: &generator)]
            switch Int.random(in: 0..<(depth > 4 ? 3 : 5), using: &generator) {
            case 0: return "\(blank)1.50e3\(blank)"
            case 1: return "\(blank)\" a \\\" \""
            case 2: return "null\(blank)"
            case 3:
                let members = (0..<Int.random(in: 0..<4, using: &generator)).map {
                    "\(blank)\"k\($0)\"\(blank):\(value(depth + 1))"
                }
                return "{\(blank)\(members.joined(separator: ","))}\(blank)"
            default:
                let elements = (0..<Int.random(in: 0..<4, using: &generator)).map { _ in value(depth + 1) }
                return "[\(blank)\(elements.joined(separator: ","))]"
            }
        }
        for _ in 0..<500 {
            let text = "{\"v\":\(value(0))}"
            let once = try compact(text)
            #expect(try compact(once) == once, "seed \(seed)")
            #expect(try JSONValue(parsing: once) == JSONValue(parsing: text), "seed \(seed)")
            #expect(try JSONValue(parsing: once).text == once, "seed \(seed)")
        }
    }

    /// Text without white space is checked in another way than the rest, and must pass only if it is JSON.
    @Test(arguments: [UInt64](1...4)) func damagedTextIsRefusedForItsFirstFault(_ seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let whole = Array(#"{"a":[1,-2.5e+3,{"b\"":null}],"cc":{"d":"é\n\u0041"},"e":[true,false,[],{}]}"#.utf8)
        let alphabet = Array("{}[]\",:\\u019.-+eEtrfaln \u{1}é".utf8)
        for _ in 0..<20_000 {
            var text = whole
            for _ in 0..<Int.random(in: 1...3, using: &generator) {
                let place = Int.random(in: 0..<text.count, using: &generator)
                let byte = alphabet[Int.random(in: 0..<alphabet.count, using: &generator)]
                switch Int.random(in: 0..<3, using: &generator) {
                case 0: text[place] = byte
                case 1: text.insert(byte, at: place)
                default: text.remove(at: place)
                }
            }
            let compacted = Result { () throws(JSONError) -> [UInt8] in
                var output: [UInt8] = []
                try JSONCompaction.appendObject(text, to: &output)
                return output
            }
            if let expected = fault(text) {
                #expect(compacted == .failure(expected), "seed \(seed): \(text)")
            } else {
                #expect(try JSONValue(parsing: compacted.get()) == JSONValue(parsing: text), "seed \(seed): \(text)")
            }
        }
    }

    /// The check of compact text relies on the last brace to end each token.
    @Test func aBraceAfterAnyPartOfATextIsJudgedLikeTheReaderDoes() {
        let whole = Array(#"{"a":[1,-2.5e+3,{"b\"":null}],"c":{"d":"é\n\u0041"},"e":true,"f":false}"#.utf8)
        for count in 0...whole.count {
            let text = Array(whole[..<count]) + [UInt8(ascii: "}")]
            #expect(JSONCompaction.isCompactObject(text) == (fault(text) == nil), "\(count)")
        }
    }

    /// Why a text is no object, by the reader.
    private func fault(_ text: [UInt8]) -> JSONError? {
        var reader = JSONReader(text)
        do throws(JSONError) {
            let first = try reader.next()
            guard first.kind == .objectStart else { return JSONError(.unexpectedCharacter, at: first.start) }
            while try reader.next().kind != .end {}
            return nil
        } catch {
            return error
        }
    }

    @Test(arguments: [62, 63, 64, 65, 500]) func depthMakesNoDifference(_ depth: Int) throws {
        let arrays = String(repeating: "[", count: depth - 1) + String(repeating: "]", count: depth - 1)
        #expect(try compact("{\"a\":\(arrays)}") == "{\"a\":\(arrays)}")
        #expect(throws: JSONError.self) { try compact("{\"a\":\(arrays)") }
        #expect(throws: JSONError.self) { try compact("{\"a\":\(arrays)}}") }
    }
}
