import EventModel
import Foundation
import Logging
import NodeSettings
import Replication
import SansIO
import TLS

/// The record that a promoted copy has replaced this node's cell. While it is in the data directory, the node opens neither its store
/// nor a link to another cell, and only tells its clients why.
package struct Superseded: Sendable {
    package let successor: CellSuccession

    package static let name: String = "superseded"
    /// Carries the record to the next image of the process if the disk does not take it.
    private static let variable: String = "BUSBAR_SUPERSEDED"

    package init(by successor: CellSuccession) { self.successor = successor }

    /// Nil if the node is not superseded. A record that cannot be read is an error, so that the node does not serve.
    package init?(in data: String) throws {
        let path = "\(data)/\(Self.name)"
        let inherited = ProcessInfo.processInfo.environment[Self.variable]
        guard inherited != nil || FileManager.default.fileExists(atPath: path) else { return nil }
        guard let successor = CellSuccession(bytes: Array(try (inherited ?? TextFile.read(path)).utf8)) else {
            throw StartFailure(description: "\(path) is corrupt. It says that a promoted copy has replaced this cell")
        }
        self.successor = successor
    }

    /// For clients, who need not have signed their request, so it names no address.
    package var reason: String {
        "This cell was replaced by a promoted copy (epoch \(successor.incarnation.epoch)), and accepts nothing any more."
    }

    /// For operators.
    package var details: String {
        let place = successor.addresses.isEmpty ? "" : " at \(successor.addresses.joined(separator: ", "))"
        return "incarnation \(successor.incarnation)\(place) has superseded this cell"
    }

    package static let remedy: String =
        "Send clients to the promoted cell. `busbar export` saves the events that this node has not sent."

    package func write(in data: String) throws { try DurableFile.write(text, to: "\(data)/\(Self.name)") }

    private var text: String { String(decoding: successor.bytes, as: UTF8.self) }

    /// Stores the record and replaces the process, so that everything ends at once, as in a crash. Any thread may call it.
    package func enter(in data: String, log: Logger) -> Never {
        Self.turn.lock()
        do { try write(in: data) } catch {
            log.error(
                "the node must learn again after a restart that it is superseded",
                metadata: ["error": "\(error)"]
            )
            setenv(Self.variable, text, 1)
        }
        ServiceManager.own.beginningAnew()
        CellRestart.now(.changed(details), log: log)
    }

    /// The bucket and a peer may bring the news at the same time. The second thread waits here until the process is replaced.
    private static let turn: NSLock = NSLock()
}
