import Glibc
import NodeSettings

/// The sockets of listeners that stay open while the process begins anew, by the addresses of the listeners. Until the new image accepts
/// connections, they wait there.
package struct KeptSockets: Equatable, Sendable {
    /// The variable of the environment with which the new image gets them.
    static let variable = "BUSBAR_SOCKETS"

    private var sockets: [String: CInt] = [:]

    package init() {}

    /// Reads a ``text``. What is none has no sockets.
    init(_ text: String) {
        for part in text.split(separator: " ") {
            let sides = part.split(separator: "=", maxSplits: 1)
            guard sides.count == 2, let socket = CInt(sides[0]), socket > 2 else { continue }
            sockets[String(sides[1])] = socket
        }
    }

    var text: String { sockets.map { "\($0.value)=\($0.key)" }.sorted().joined(separator: " ") }

    var descriptors: Set<CInt> { Set(sockets.values) }

    package mutating func add(_ socket: CInt, host: String, port: Int) { sockets["\(host):\(port)"] = socket }

    /// The socket for a listener; nil to open a new one.
    package subscript(_ listener: NodeConfiguration.Listener) -> CInt? { sockets["\(listener.host):\(listener.port)"] }

    /// Takes what the former image of this process has left, and closes the sockets that no listener needs any more.
    package static func takeOver(for listeners: [NodeConfiguration.Listener]) -> KeptSockets {
        guard let text = getenv(variable) else { return KeptSockets() }
        let left = KeptSockets(String(cString: text))
        unsetenv(variable)
        var kept = KeptSockets()
        for listener in listeners {
            if let socket = left[listener] { kept.add(socket, host: listener.host, port: listener.port) }
        }
        for socket in left.descriptors.subtracting(kept.descriptors) { close(socket) }
        return kept
    }
}
