import Assembly
import Backups
import EmbeddedStore
import ExampleService
import MemoryNode
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@Suite struct StoredTableTests {
    @Test func everyPrefixOfAServiceIsDeclared() {
        let clock = VirtualShard()
        let environment = MemoryEnvironment(clock: clock, store: MemoryStore(schedule: clock.post), seed: 1)
        let router = AssembledNode(hosting: [], AssemblySettings(), in: environment).router
        let prefixes = Set(router.durableServices.all.flatMap(\.keyPrefixes))
        #expect(prefixes.count > 30 && prefixes.subtracting(StoredTable.ofServices.map(\.prefix)) == [])
    }
}

extension TestNode {
    /// The keys of the rows of which nobody has said whether they go back in time.
    func undeclaredRows() throws -> [String] {
        let tables = StoredTable.ofServices + StoredTable.ofNode + [StoredTable(Note.self)]
        let rows = try wait { store.configuration(prefix: "", within: .nodeWithoutLimit, completion: $0) }.get()
        return rows.map(\.key).filter { key in !tables.contains { $0.contains(key) } }
    }
}
