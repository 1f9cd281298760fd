import EmbeddedStore
import Encryption
import SansIO
import StorePorts

extension OffsiteRestore {
    /// Recovers a restored store as a node would, but without a router, so nothing is delivered. Decrypts its configuration rows,
    /// and returns their number. `reader` is nil for a store that is not encrypted.
    package static func rehearseStart(of store: EmbeddedStoreConfiguration, reader: OfflineReader?) throws -> Int {
        let turns = BlockingTurns()
        let opened = try EmbeddedStore.open(configuration: store, executor: turns.add)
        defer { _ = try? turns.wait { done in opened.close { done(.success(())) } } }
        _ = try turns.wait { opened.recover(visit: { _ in }, completion: $0) }
        var (count, next): (Int, String) = (0, "")
        while true {
            let rows = try turns.wait {
                opened.configuration(from: next, before: nil, limit: 256, within: .node(bytes: 4 << 20), completion: $0)
            }
            guard let last = rows.last else { return count }
            if let reader, let row = rows.first(where: { reader.open($0.value, at: .configuration($0.key)) == nil }) {
                throw RestoreFailure("the row \(row.key) of the restored store cannot be decrypted")
            }
            (count, next) = (count + rows.count, last.key + "\0")
        }
    }
}
