import JSONRecords
import SansIO

/// The labels and variables of an edge.
package struct EdgeLabels: JSONRecord, Equatable, Sendable {
    package var labels: [String: String]
    package var variables: [String: String]
    /// When the operator has last changed them, in milliseconds since 1970; 0 if the row is of format 5 or earlier. The later ones win.
    package var edited: Int64

    package init(labels: [String: String], variables: [String: String], edited: Int64) {
        self.labels = labels
        self.variables = variables
        self.edited = edited
    }
}

/// Where the issuing cell uses the labels. Belongs to the shard.
package protocol EdgeLabelPort: AnyObject {
    /// The work that lists the durable labels by the name of their edge; nil while they are not loaded.
    var labelSnapshot: (@Sendable () -> [String: EdgeLabels])? { get }
    /// Takes labels that a restore has lost, unless the operator has changed them since. Completes when they are durable.
    func restore(_ labels: EdgeLabels, of edge: String, completion: @escaping ((any Error)?) -> Void)
}

/// Encrypts labels for their statements. The store key never changes, so every backup of the issuing cell opens them.
package struct LabelCipher: Sendable {
    private let cipher: any CipherPort
    private let key: [UInt8]

    /// Nil if the library fails.
    package init?(_ cipher: any CipherPort, storeKey: [UInt8]) {
        guard let key = cipher.derive(from: storeKey, context: Array("busbar edge labels".utf8)) else { return nil }
        self.cipher = cipher
        self.key = key
    }

    /// An unsigned statement.
    func statement(_ labels: EdgeLabels, of edge: String) throws(JoinFailure) -> RegistryStatement {
        let subject: String = GroupBook.Kind.labels.key(edge)
        guard let sealed = cipher.seal(labels.jsonBytes, key: key, associated: Array(subject.utf8)) else {
            throw JoinFailure("the labels of \(edge) cannot be encrypted")
        }
        return RegistryStatement(key: subject, changed: labels.edited, revised: 0, body: Hexadecimal.text(sealed))
    }

    /// Nil unless this cell has made the statement, with its subject and its time.
    func open(_ statement: RegistryStatement) -> EdgeLabels? {
        guard let sealed = statement.body.flatMap({ Hexadecimal.bytes($0) }),
            let plain = cipher.open(sealed, key: key, associated: Array(statement.key.utf8)),
            let labels = EdgeLabels(json: plain), labels.edited == statement.version.changed
        else { return nil }
        return labels
    }
}
