import COpenSSL
import SansIO
import Synchronization

/// Certificates and TLS policy for new connections. It can be reloaded while connections are open.
///
/// Safe to share between event loops: a reload replaces the snapshot for new connections under a lock, and each ``TLSSession``
/// keeps the snapshot that it started with. A ``CertificateStore`` reloads the contexts that it made.
public final class TLSContext: Sendable {
    /// Which end of the connection the sessions of this context are.
    public enum Role: Sendable, Hashable {
        /// Accepts connections.
        case server
        /// Opens connections.
        case client
    }

    /// Which end of the connection the sessions of this context are.
    public let role: Role
    /// The wall clock that certificates are verified by.
    let clock: @Sendable () -> Timestamp
    /// Counts handshakes and failures.
    let counting = TLSCounting()
    /// Nil unless a ``CertificateStore`` has made the context.
    let incarnations: SharedIncarnations?
    /// See ``IncarnationStatement/isInquiry``.
    let isForInquiries: Bool
    private let state: Mutex<State>

    private struct State {
        var snapshot: TLSSnapshot
        var configuration: TLSConfiguration
    }

    /// Reads the files and builds a context.
    ///
    /// - Parameters:
    ///   - role: which end of the connection.
    ///   - configuration: files and policy.
    ///   - clock: the wall clock that certificates are verified by; nil is the system's.
    /// - Throws: ``TLSError`` naming the file or setting that is not usable.
    public convenience init(
        role: Role,
        configuration: TLSConfiguration,
        clock: (@Sendable () -> Timestamp)? = nil
    ) throws(TLSError) {
        try self.init(role: role, configuration: configuration, material: Self.read(configuration), clock: clock)
    }

    init(
        role: Role,
        configuration: TLSConfiguration,
        material: TLSMaterial,
        clock: (@Sendable () -> Timestamp)?,
        incarnations: SharedIncarnations? = nil,
        isForInquiries: Bool = false
    ) throws(TLSError) {
        self.role = role
        (self.incarnations, self.isForInquiries) = (incarnations, isForInquiries)
        self.clock = clock ?? { .system() }
        let snapshot = try TLSSnapshot(role: role, configuration: configuration, material: material)
        state = Mutex(State(snapshot: snapshot, configuration: configuration))
    }

    /// The configuration in use.
    public var configuration: TLSConfiguration {
        state.withLock { $0.configuration }
    }

    /// The counters of its connections.
    public var counters: TLSCounters { counting.snapshot }

    /// Grows with each reload. Connections that were verified with an older generation should be verified again, see
    /// ``TLSSession/revalidate()``.
    public var generation: UInt64 { snapshot.generation }

    /// Whether the other side's certificate is verified.
    package var verifiesPeers: Bool { snapshot.trust != nil }

    /// Reads the files again, or those of a new configuration, and uses them for connections from now on.
    ///
    /// - Parameter replacement: the new configuration; nil reads the same files.
    /// - Throws: ``TLSError``. The former certificates then stay in use.
    public func reload(_ replacement: TLSConfiguration? = nil) throws(TLSError) {
        let configuration = replacement ?? self.configuration
        let material = try Self.read(configuration)
        let snapshot = try TLSSnapshot(role: role, configuration: configuration, material: material)
        state.withLock { $0 = State(snapshot: snapshot, configuration: configuration) }
    }

    /// The snapshot for new connections.
    var snapshot: TLSSnapshot { state.withLock { $0.snapshot } }

    /// Uses another snapshot for new connections.
    func install(_ snapshot: TLSSnapshot) {
        state.withLock { $0.snapshot = snapshot }
    }

    private static func read(_ configuration: TLSConfiguration) throws(TLSError) -> TLSMaterial {
        let files = configuration.files
        return try TLSMaterial(files, CertificateFileContents.read(files))
    }
}
