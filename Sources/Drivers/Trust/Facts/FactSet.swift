import Certificates
import JSONRecords
import Membership
import SansIO
import StorePorts

/// What a node needs to judge and enforce signed facts.
package struct FactContext: Sendable {
    /// The node's own cell.
    package let cell: CellIdentity
    package let trustDomain: String
    package let certificates: any CertificatePort
    package let trust: any TrustStorePort
    package let log: TrustLog
    var retired: CellRetirement.Index = CellRetirement.Index()

    package init(
        cell: CellIdentity,
        trustDomain: String,
        certificates: any CertificatePort,
        trust: any TrustStorePort,
        log: TrustLog
    ) {
        self.cell = cell
        self.trustDomain = trustDomain
        self.certificates = certificates
        self.trust = trust
        self.log = log
    }
}

/// How one kind of facts is stored and exchanged.
package struct FactKind: Sendable {
    /// The path of the exchange on the peer listener.
    package let path: String
    /// The prefix of the rows.
    package let prefix: String
    let timeout: Duration
    /// Whether a standby is asked again, because each cell must confirm the facts.
    let needsConfirmation: Bool
    /// The log line for a fact that is not accepted.
    let refusalMessage: String
    /// The problem of a node that keeps other facts.
    var disagreement: String = "it has other lists; run `busbar doctor` there"
    /// Whether a node confirms only facts that it has stored.
    var needsStorage: Bool = false
}

/// The signed facts of one kind that a node knows. Any node can verify such a fact, so any node may pass it on.
///
/// A conformance has the rules and the released encodings of its kind. ``FactRelay`` and ``FactSpreader`` do everything else.
package protocol FactSet: Sendable {
    /// What the relay remembers of the stored rows.
    associatedtype Image: Equatable, Sendable
    /// Both the request and the response of an exchange.
    associatedtype Message: JSONRecord, Sendable
    /// A fact as it travels.
    associatedtype Offer: Sendable

    static var kind: FactKind { get }

    /// Creates an empty set.
    init(in context: FactContext)
    /// Reads the stored rows, which were verified before they were stored.
    mutating func load(_ entries: [ConfigurationEntry], in context: FactContext) throws -> Image
    var image: Image { get }
    func changes(from stored: Image) -> [ConfigurationChange]
    /// Makes the node's links obey the facts.
    mutating func enforce(in context: FactContext) throws

    /// Of the facts that the node passes on; nil if there are none.
    var digest: String? { get }
    /// A message with some facts that the sender of `theirs` lacks. They are random ones, so that those which it refuses do not
    /// hold up the others.
    func message(for theirs: Message?, in context: FactContext, using generator: inout SeededGenerator) -> Message
    /// The offers that are worth verifying.
    func news(in message: Message, in context: FactContext) -> [Offer]
    /// Verifies a fact, and adds it unless it is outdated.
    mutating func accept(_ offer: Offer, in context: FactContext, now: Timestamp) throws
    /// Whether another round would bring neither node anything, after the offers of a response were taken.
    func agrees(with response: Message, in context: FactContext) -> Bool
    /// That of the sender, if the message states it.
    static func incarnation(in message: Message) -> Incarnation?
    /// The host names of the sender's cell, if the message states them.
    static func names(in message: Message) -> [String]
}

extension FactSet {
    package static func names(in message: Message) -> [String] { [] }
}
