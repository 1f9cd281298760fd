import AWSWire
import EventModel
import Testing

/// Pages of lists that are in order.
@Suite struct PageTests {
    /// Names that count how many of them were read.
    private final class Names: RandomAccessCollection {
        let endIndex: Int
        private(set) var reads = 0
        var startIndex: Int { 0 }

        init(_ count: Int) { endIndex = count }

        subscript(index: Int) -> String {
            reads += 1
            return "bus-\(1_000_000 + index)"
        }
    }

    private func page(_ input: JSONObject) throws -> Page {
        var checker = ConstraintChecker(input)
        return try Page(&checker)
    }

    @Test func aPageReadsNoMoreOfALongList() throws {
        var reads: [Int] = []
        for count in [1_000, 100_000] {
            let names = Names(count)
            let first = try page(["Limit": 10]).cut(names)
            let token = try #require(first.token)
            let second = try page(["Limit": 10, "NextToken": .string(token)]).cut(names)
            #expect(first.names.startIndex == 0 && second.names.startIndex == 10 && second.names.count == 10)
            reads.append(names.reads)
        }
        #expect(reads[1] <= reads[0] + 60, "a binary search takes seven steps more")
    }

    @Test func aPrefixChoosesNames() throws {
        let names = ["a", "b-1", "b-2", "b-3", "c"]
        let first = try page(["Limit": 2]).cut(names, prefix: "b-")
        #expect(Array(first.names) == ["b-1", "b-2"])
        let token = try #require(first.token)
        let second = try page(["Limit": 2, "NextToken": .string(token)]).cut(names, prefix: "b-")
        #expect(Array(second.names) == ["b-3"] && second.token == nil)
        let none = try page([:]).cut(names, prefix: "d")
        let all = try page([:]).cut(names)
        #expect(none.names.isEmpty && all.names.count == 5)
    }
}
