import Consensus
import SansIO
import StorePorts
import Testing

@testable import Replication

/// Members of different versions exchange these bytes during a rolling upgrade.
@Suite struct WireFormatTests {
    private static let member = #"{"id":18446744073709551615,"name":"a","host":"::1","port":7401}"#
    private static let greeting = """
        {"version":1,"name":"a","id":9223372036854775807,"configured":["a a:1"],"hasStore":true,"members":[7],"first":[\(member)]}
        """

    @Test func greeting() throws {
        let greeting = try #require(CellGreeting(Array(Self.greeting.utf8)))
        #expect(greeting.id == .max >> 1)
        #expect(greeting.encoded == Array(Self.greeting.utf8))
        #expect(CellGreeting(Array((#"{"later":[],"# + Self.greeting.dropFirst()).utf8)) == greeting)
    }

    @Test(arguments: [("7401", "65536"), ("[7]", "[7,-1]"), ("true", "1"), ("members", "others")])
    func malformedGreetingIsRefused(valid: String, invalid: String) {
        #expect(CellGreeting(Array(Self.greeting.replacing(valid, with: invalid).utf8)) == nil)
    }

    @Test func checkpointEnd() throws {
        let text = #"{"index":9,"term":2,"members":[\#(Self.member)],"voters":[],"membersIndex":3,"format":5}"#
        let base = try #require(CellCheckpointEnd(decoding: Array(text.utf8))).base
        #expect([base.index, base.term, base.membersIndex] == [9, 2, 3])
        #expect(CellCheckpointEnd(base).encoded == Array(text.utf8))
    }

    @Test func mark() {
        let mark = StoreMark(time: Timestamp(milliseconds: 0x0302), format: 4)
        let bytes: [UInt8] = [1, 5, 2, 3, 0, 0, 0, 0, 0, 0, 4]
        #expect(mark.entry == bytes)
        #expect(StoreMark(bytes + [9]) == mark)
        #expect(StoreMark(Array(bytes.dropLast())) == nil)
    }
}
