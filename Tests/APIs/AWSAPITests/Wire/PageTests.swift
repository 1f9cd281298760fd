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

    private func page<Names: RandomAccessCollection>(_ input: JSONObject, of names: Names, prefix: String? = nil) throws
        -> (names: [String], token: String?) where Names.Element == String, Names.Index == Int
    {
        var checker = ConstraintChecker(input)
        let output = try Page(&checker).output("Items", names, prefix: prefix) { ["Name": .string($0)] }
        return (output["Items"]?.array?.compactMap { $0.object?["Name"]?.string } ?? [], output["NextToken"]?.string)
    }

    @Test func aPageReadsNoMoreOfALongList() throws {
        var reads: [Int] = []
        for count in [1_000, 100_000] {
            let names = Names(count)
            let first = try page(["Limit": 10], of: names)
            let token = try #require(first.token)
            let second = try page(["Limit": 10, "NextToken": .string(token)], of: names)
            #expect(first.names[0] == "bus-1000000" && second.names[0] == "bus-1000010" && second.names.count == 10)
            reads.append(names.reads)
        }
        #expect(reads[1] <= reads[0] + 60, "a binary search takes seven steps more")
    }

    @Test func aPrefixChoosesNames() throws {
        let names = ["a", "b-1", "b-2", "b-3", "c"]
        let first = try page(["Limit": 2], of: names, prefix: "b-")
        #expect(Array(first.names) == ["b-1", "b-2"])
        let token = try #require(first.token)
        let second = try page(["Limit": 2, "NextToken": .string(token)], of: names, prefix: "b-")
        #expect(Array(second.names) == ["b-3"] && second.token == nil)
        let none = try page([:], of: names, prefix: "d")
        let all = try page([:], of: names)
        #expect(none.names.isEmpty && all.names.count == 5)
    }
}
