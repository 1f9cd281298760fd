import Compression
import EventModel
import Foundation
import NodeSettings
import SansIO

/// The invitations of one machine to the cells of a group: `busbar2.HEAD.TOKENS.CHECKSUM`, in base64url.
///
/// The tokens are compressed, because each has the root certificates and a terminal takes lines of at most 4 KB.
package struct GroupToken: Equatable, Sendable {
    private struct Head: JSONRecord {
        var node: String
        var cells: [String]
        /// The size of the tokens' payloads.
        var bytes: Int
    }

    /// The invitation to one cell.
    package struct Part: Equatable, Sendable {
        package let text: String
        package let token: JoinToken
    }

    /// The machine's name.
    package let node: String
    /// All cells of the group, also those that the machine has already.
    package let cells: [String]
    package let parts: [Part]

    private static let prefix: String = "busbar2"
    private static let altered: JoinFailure = JoinFailure(
        "the token is incomplete or was altered; copy it again, and put it in quotes"
    )

    package init(node: String, cells: [String], tokens: [String]) throws(JoinFailure) {
        self.node = node
        self.cells = cells
        var parts: [Part] = []
        for text in tokens { parts.append(Part(text: text, token: try JoinToken(text: text))) }
        self.parts = parts
        // The names become file names.
        guard (cells + [node]).allSatisfy(NodeInvitation.isName), (1...GroupSettings.mostCells).contains(cells.count),
            Set(cells).count == cells.count, !parts.isEmpty,
            parts.allSatisfy({ cells.contains($0.token.cell) && $0.token.node?.issuer == cells[0] })
        else { throw Self.altered }
    }

    /// Whether a text begins like such a token.
    package static func isStart(_ text: String) -> Bool { text.drop(while: \.isWhitespace).hasPrefix(prefix + ".ey") }

    /// White space is ignored. Errors never quote the text.
    package init(text: String) throws(JoinFailure) {
        let fields: [Substring] = text.filter { !$0.isWhitespace }.split(separator: ".")
        guard text.utf8.count <= JoinToken.maximumBytes, fields.count == 4, fields[0] == Self.prefix,
            Self.sealed(fields.dropLast().joined(separator: ".")).hasSuffix("." + fields[3]),
            let json = Self.decode(fields[1]), let head = Head(untrustedJSON: json),
            head.bytes <= GroupSettings.mostCells * JoinToken.maximumBytes, let packed = Self.decode(fields[2]),
            let payloads = ZlibCompressor().expand(packed[...], count: head.bytes)
        else { throw Self.altered }
        let tokens: [String] = payloads.split(separator: 0x0A).map { Self.sealed("busbar1." + Self.encode(Array($0))) }
        try self.init(node: head.node, cells: head.cells, tokens: tokens)
    }

    package func text() throws(JoinFailure) -> String {
        let decoded: [[UInt8]] = parts.compactMap { Self.decode($0.text.split(separator: ".")[1]) }
        let payloads: [UInt8] = Array(decoded.joined(separator: [0x0A]))
        let head: Head = Head(node: node, cells: cells, bytes: payloads.count)
        let packed: [UInt8] = ZlibCompressor(level: 9).compress(payloads[...]) ?? []
        let text: String = Self.sealed("\(Self.prefix).\(Self.encode(head.jsonBytes)).\(Self.encode(packed))")
        // A cell knows its token by the digest of the exact text.
        guard try GroupToken(text: text) == self else {
            throw JoinFailure("the tokens of the cells cannot be combined; invite the machine to each with --config")
        }
        return text
    }

    private static func sealed(_ body: String) -> String { "\(body).\(JoinToken.digest(body).prefix(8))" }

    private static func encode(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }

    private static func decode(_ text: Substring) -> [UInt8]? {
        let padding: String = String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
        return Data(base64Encoded: String(text).replacing("-", with: "+").replacing("_", with: "/") + padding).map(
            Array.init
        )
    }
}
