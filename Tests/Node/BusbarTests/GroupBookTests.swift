import EventModel
import SansIO
import StorePorts
import Testing

@testable import Trust

@Suite struct GroupBookTests {
    private func record(_ states: [String: GroupRecord.Cell.State]) -> GroupRecord {
        let cells = states.sorted { $0.key < $1.key }.map { GroupRecord.Cell(name: $0.key, state: $0.value) }
        return GroupRecord(cells: cells, machines: [])
    }

    @Test func theRecordCorrectsTheFiles() {
        let known = record(["hub": .active, "hub-b": .removed, "hub-c": .leaving, "hub-d": .active])
        let scope = GroupScope(listed: ["hub", "hub-b", "hub-c", "hub-e"], record: known)
        #expect(scope.names == ["hub", "hub-c", "hub-d", "hub-e"])
        #expect(scope.leaving == ["hub-c"] && scope.removed == ["hub-b"])
        #expect(GroupScope(listed: ["hub", "hub-b"], record: nil).names == ["hub", "hub-b"])
    }

    @Test func onlyTheCellsOfTheGroupAreSiblings() {
        let known = record(["hub": .active, "hub-b": .removed, "hub-c": .leaving])
        #expect(known.siblings(of: "hub") == ["hub-c"] && known.siblings(of: "hub-c") == ["hub"])
        #expect(known.siblings(of: "hub-b").isEmpty && known.siblings(of: "west").isEmpty)
    }

    private func statement(ofEdge number: Int, changed: Int64 = 1, isRemoved: Bool = false) -> RegistryStatement {
        let edge = GroupBook.Edge(key: "k", accounts: ["\(700_000_000_000 + number)"], retentionHours: 336)
        return RegistryStatement(
            key: GroupBook.Kind.edge.key("shop-\(number)"),
            changed: changed,
            revised: 0,
            body: isRemoved ? nil : edge.statementBody
        )
    }

    @Test func aTombstoneOutlastsAnEarlierStatement() throws {
        var book = GroupBook()
        try book.insert(statement(ofEdge: 1, changed: 2, isRemoved: true))
        try book.insert(statement(ofEdge: 1))
        book.index()
        #expect(book.edges.isEmpty && book.retentions.isEmpty && !book.isEmpty)
    }

    @Test(arguments: [("cell/hub-b", "{}"), ("group/cell/hub-b", "[]"), ("group/edge/shop", #"{"key": 1}"#)])
    func aForeignOrMalformedStatementIsRefused(key: String, body: String) {
        var book = GroupBook()
        #expect(throws: JoinFailure.self) {
            try book.insert(RegistryStatement(key: key, changed: 1, revised: 0, body: body))
        }
        #expect(book.isEmpty)
    }

    @Test func aChangeInALargeFleetTouchesOneBucket() throws {
        var book = GroupBook()
        for number in 0..<2_000 { try book.insert(statement(ofEdge: number)) }
        book.index()
        var later = book
        try later.insert(statement(ofEdge: 7, changed: 2))
        later.index()
        #expect(later.changes(from: book.image).map(\.key) == ["leader/group/of/group/edge/shop-7"])
        #expect(zip(book.digests, later.digests).count { $0 != $1 } == 1)
        #expect(book.buckets.allSatisfy { $0.count < 2 * 2_000 / GroupBook.bucketCount })
    }
}
