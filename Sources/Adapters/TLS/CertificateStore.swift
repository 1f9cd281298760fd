import NIOPosix
import SansIO
import Synchronization

/// A node's certificates, authorities and revocation lists, which its listeners and clients share. The store follows changes of
/// the files.
///
/// A reload applies to every ``TLSContext`` of the store at the same time. Changed files are taken into use when two checks in
/// a row find the same contents, so that a half-written file is not used. Files that are not usable are reported once, and the
/// former ones stay in use in their place (``CertificatePart``). Safe to use from any thread.
public final class CertificateStore: Sendable {
    /// Whether the other side's certificate is asked for.
    public enum Verification: Sendable, Hashable {
        /// It is not.
        case none
        /// A server asks for one and accepts its absence.
        case optional
        /// The handshake fails without one.
        case required
    }

    /// Requirements for the certificates of others.
    public let policy: CertificatePolicy
    private let clock: @Sendable () -> Timestamp
    private let state: Mutex<State>
    private let shared: SharedIncarnations = SharedIncarnations()

    private struct State {
        /// The files to use. Those in use are the ones of `material`.
        var files: CertificateFiles
        var contents: CertificateFileContents
        var material: TLSMaterial
        var sharedLists: [RevocationList] = []
        var relayedLists: [RevocationList] = []
        var contexts: [TLSContext] = []
        /// Contents that the last check found and that are not in use yet.
        var pending: CertificateFileContents?
        /// The problem that was reported last, so that it is reported once.
        var problem: TLSError?
        var ownProblem: TLSError?
        var monitor = ExpiryMonitor()
        var reloads: UInt64 = 0
        var reloadFailures: UInt64 = 0
        var loadedAt: Timestamp
        var renewal: CertificateRenewalStatus?
    }

    /// Reads the files.
    ///
    /// - Parameters:
    ///   - files: the files.
    ///   - policy: requirements for the certificates of others.
    ///   - clock: the wall clock; nil is the system's.
    /// - Throws: ``TLSError`` naming the file that is not usable.
    public init(
        files: CertificateFiles,
        policy: CertificatePolicy = .member,
        clock: (@Sendable () -> Timestamp)? = nil
    ) throws(TLSError) {
        let clock = clock ?? { .system() }
        self.policy = policy
        self.clock = clock
        let contents = try CertificateFileContents.read(files)
        let material = try TLSMaterial(files, contents)
        state = Mutex(State(files: files, contents: contents, material: material, loadedAt: clock()))
        _ = try makeTrust(material)
    }

    /// The files.
    public var files: CertificateFiles { state.withLock { $0.files } }

    /// Makes a context that follows the store.
    ///
    /// - Parameters:
    ///   - role: which end of the connection.
    ///   - verification: whether the other side's certificate is asked for; needs authorities.
    ///   - minimumVersion: the oldest protocol version.
    ///   - applicationProtocols: the protocols for ALPN.
    ///   - isForInquiries: makes a client that reaches every incarnation of a cell, and that servers take for anonymous.
    /// - Returns: the context; the store keeps it as long as itself.
    /// - Throws: ``TLSError`` when that does not fit the files.
    public func makeContext(
        role: TLSContext.Role,
        verification: Verification,
        minimumVersion: TLSConfiguration.MinimumVersion = .tls12,
        applicationProtocols: TLSConfiguration.ApplicationProtocols = .http2AndHTTP1,
        isForInquiries: Bool = false
    ) throws(TLSError) -> TLSContext {
        let files = self.files
        if verification != .none, files.authorityFiles.isEmpty {
            throw TLSError(operation: "certificate authorities", reason: "none to verify the other side with")
        }
        let peerVerification: TLSConfiguration.PeerVerification =
            switch verification {
            case .none: .none
            case .optional: .optional(caFiles: files.authorityFiles)
            case .required: .required(caFiles: files.authorityFiles)
            }
        var configuration = TLSConfiguration(
            certificateChainFile: files.certificateChainFile,
            privateKeyFile: files.privateKeyFile,
            peerVerification: peerVerification,
            minimumVersion: minimumVersion,
            applicationProtocols: applicationProtocols
        )
        configuration.revocationListFiles = files.revocationListFiles
        configuration.policy = policy
        let made = state.withLock { state -> Result<TLSContext, TLSError> in
            Result { () throws(TLSError) in
                try TLSContext(
                    role: role,
                    configuration: configuration,
                    material: state.material,
                    clock: clock,
                    incarnations: shared,
                    isForInquiries: isForInquiries
                )
            }.map { context in
                state.contexts.append(context)
                return context
            }
        }
        return try made.get()
    }

    /// Checks the files, takes changed ones into use, and reports events. It reads files, so do not call it on an event loop.
    public func poll() -> [CertificateEvent] { look(takesAtOnce: false) }

    /// As ``poll()``, but takes changed files into use at once. For a signal, whose sender knows that the files are complete.
    public func reload() -> [CertificateEvent] { look(takesAtOnce: true) }

    /// As ``reload()``, from now on with other files.
    public func reload(from files: CertificateFiles) -> [CertificateEvent] {
        state.withLock { $0.files = files }
        return look(takesAtOnce: true)
    }

    /// Calls ``poll()`` until the task is cancelled, on a thread for blocking work.
    ///
    /// - Parameters:
    ///   - interval: how often; a change is in use after two checks at most.
    ///   - report: receives every event.
    public func watch(every interval: Duration, report: @Sendable (CertificateEvent) -> Void) async {
        while !Task.isCancelled {
            guard (try? await Task.sleep(for: interval)) != nil else { return }
            let events = try? await NIOThreadPool.singleton.runIfActive { self.poll() }
            for event in events ?? [] { report(event) }
        }
    }

    /// The present state.
    public var status: CertificateStatus {
        state.withLock { state in
            var status = CertificateStatus()
            status.validities = Self.validities(state, now: clock())
            status.reloads = state.reloads
            status.reloadFailures = state.reloadFailures
            status.usesFormerFiles = state.problem != nil
            status.loadedAt = state.loadedAt
            status.renewal = state.renewal
            for context in state.contexts { status.counters += context.counters }
            return status
        }
    }

    /// Sets ``CertificateStatus/renewal``.
    package func note(_ renewal: CertificateRenewalStatus) { state.withLock { $0.renewal = renewal } }

    /// This node's own certificate and the intermediate ones; empty for a client without a certificate.
    public var ownChain: [X509Certificate] { state.withLock { $0.material.chain } }

    /// Why other nodes would refuse this node's certificate, as of the last check.
    public var ownProblem: TLSError? { state.withLock { $0.ownProblem } }

    /// The revocation lists of the files in use.
    public var ownRevocationLists: [RevocationList] { material.ownRevocationLists.map(RevocationList.init) }

    /// Uses the revocation lists of the node's cell wherever the files have an earlier version, or none.
    ///
    /// - Returns: whether the lists in force have changed.
    public func use(sharedRevocationLists lists: [RevocationList]) throws(TLSError) -> Bool {
        try changeLists { $0.sharedLists = lists }
    }

    /// The revocation lists in force.
    package var revocationLists: [RevocationList] { material.revocationLists.map(RevocationList.init) }

    /// The verified lists that have come from other cells, or from this cell's own CA.
    package var relayedRevocationLists: [RevocationList] { state.withLock { $0.relayedLists } }

    /// Uses such lists as those of the cell.
    package func use(relayedRevocationLists lists: [RevocationList]) throws(TLSError) {
        let former = relayedRevocationLists
        guard lists != former else { return }
        do {
            _ = try changeLists { $0.relayedLists = lists }
        } catch {
            state.withLock { $0.relayedLists = former }
            throw error
        }
    }

    /// What the store's contexts state and refuse.
    package var incarnations: IncarnationTable { shared.table.withLock { $0 } }

    /// Replaces ``incarnations``. Open connections are verified again, as after a new revocation list.
    package func use(_ table: IncarnationTable) throws(TLSError) {
        let now = clock()
        try state.withLock { state throws(TLSError) in
            let former = shared.table.withLock { exchange(&$0, with: table) }
            if former.others != table.others { try apply(state.material.files, state.contents, now: now, &state) }
        }
    }

    private func changeLists(_ change: (inout State) -> Void) throws(TLSError) -> Bool {
        let now = clock()
        return try state.withLock { state throws(TLSError) in
            let material = state.material
            guard !material.authorities.isEmpty else { return false }
            change(&state)
            let next = RevocationList.latest(
                own: material.ownRevocationLists,
                shared: state.sharedLists + state.relayedLists,
                authorities: material.authorities
            )
            guard next.map(RevocationList.init) != material.revocationLists.map(RevocationList.init) else {
                return false
            }
            try apply(material.files, state.contents, now: now, &state)
            return true
        }
    }

    /// The parsed files in use.
    var material: TLSMaterial { state.withLock { $0.material } }

    /// Makes a trust store of the given authorities and revocation lists, and of this store's policy.
    func makeTrust(_ material: TLSMaterial) throws(TLSError) -> TrustStore {
        try TrustStore(authorities: material.authorities, revocationLists: material.revocationLists, policy: policy)
    }

    private func look(takesAtOnce: Bool) -> [CertificateEvent] {
        let files = self.files
        let found = CertificateFileContents.readable(files)
        let now = clock()
        return state.withLock { state in
            var events = takeChange(files, found, takesAtOnce: takesAtOnce, now: now, &state)
            events += checkOwnCertificate(now: now, &state)
            let validities = Self.validities(state, now: now)
            let aged = state.monitor.check(
                validities,
                maximumStaleness: policy.maximumRevocationStaleness,
                now: now
            )
            events += aged.map { .aged($0.item, $0.stage) }
            for context in state.contexts {
                events += context.counting.takeRefusals().map { refusal in
                    // Any client can refuse a listener's certificate, so that is no error of this node.
                    refusal.example.code == .refusedByPeer && context.role == .client
                        ? .refusedByPeers(count: refusal.count, example: refusal.example)
                        : .peersRefused(count: refusal.count, example: refusal.example)
                }
            }
            return events
        }
    }

    private func takeChange(
        _ files: CertificateFiles,
        _ found: (contents: CertificateFileContents, failure: TLSError?),
        takesAtOnce: Bool,
        now: Timestamp,
        _ state: inout State
    ) -> [CertificateEvent] {
        let contents = found.contents
        if found.failure == nil, files == state.material.files, contents == state.contents {
            state.pending = nil
            state.problem = nil
            return []
        }
        let isSettled = takesAtOnce || contents == state.pending
        state.pending = contents
        do throws(TLSError) {
            if let failure = found.failure { throw failure }
            guard isSettled else { return [] }
            try apply(files, contents, now: now, &state)
            state.pending = nil
            state.problem = nil
            let leaf = state.material.chain.first
            let text = leaf.map { "\($0.subject), valid until \($0.notAfter.httpDate)" }
            return [.reloaded(text ?? "no certificate of its own")]
        } catch {
            let events = isSettled ? applyParts(files, contents, now: now, &state) : []
            // After a signal the problem is reported again.
            if state.problem == error, !takesAtOnce { return events }
            state.problem = error
            state.reloadFailures += 1
            return events + [.reloadFailed(error)]
        }
    }

    /// Takes into use what is usable of changed files that are not usable together. Otherwise a certificate without its key
    /// would keep a revocation list from taking effect.
    private func applyParts(
        _ files: CertificateFiles,
        _ contents: CertificateFileContents,
        now: Timestamp,
        _ state: inout State
    ) -> [CertificateEvent] {
        var events: [CertificateEvent] = []
        for part in files.parts {
            let mixed = state.material.files.taking(part, from: files)
            guard let bytes = state.contents.taking(part, of: mixed, from: contents),
                mixed != state.material.files || bytes != state.contents,
                (try? apply(mixed, bytes, now: now, &state)) != nil
            else { continue }
            events.append(.reloaded("only \(part)"))
        }
        return events
    }

    /// Builds new contexts, and takes them into use only when all of them could be built.
    private func apply(
        _ files: CertificateFiles,
        _ contents: CertificateFileContents,
        now: Timestamp,
        _ state: inout State
    ) throws(TLSError) {
        let material = try TLSMaterial(files, contents, shared: state.sharedLists + state.relayedLists)
        try Self.check(material, replacing: state.material, now: now)
        _ = try makeTrust(material)
        var snapshots: [TLSSnapshot] = []
        for context in state.contexts {
            snapshots.append(
                try TLSSnapshot(role: context.role, configuration: context.configuration, material: material)
            )
        }
        for (context, snapshot) in zip(state.contexts, snapshots) { context.install(snapshot) }
        state.contents = contents
        state.material = material
        state.reloads += 1
        state.loadedAt = now
    }

    /// Refuses a certificate for another identity, and one that is not valid while the present one is.
    private static func check(
        _ material: TLSMaterial,
        replacing current: TLSMaterial,
        now: Timestamp
    ) throws(TLSError) {
        guard let new = material.chain.first, let old = current.chain.first else { return }
        let operation = "certificate \(new.subject)"
        if old.identity.uris != new.identity.uris {
            let names = new.identity.uris.joined(separator: ", ")
            throw TLSError(operation: operation, reason: "for another identity (\(names)), which takes a restart")
        }
        guard old.notBefore <= now, now <= old.notAfter else { return }
        if now > new.notAfter {
            throw TLSError(.certificateExpired, operation: operation, reason: "has expired already")
        }
        if now < new.notBefore {
            throw TLSError(.certificateNotYetValid, operation: operation, reason: "is not valid yet")
        }
    }

    /// Verifies this node's own certificate as another node would. Only for certificates of nodes: that of an API listener may
    /// come from an authority that this node does not trust for others.
    private func checkOwnCertificate(now: Timestamp, _ state: inout State) -> [CertificateEvent] {
        let material = state.material
        guard policy.names == .oneURI, let leaf = material.chain.first, leaf.identity.uris.count == 1,
            !material.authorities.isEmpty,
            let trust = try? makeTrust(material)
        else { return [] }
        let others = material.chain.dropFirst().map(\.pointer)
        switch trust.verify(leaf: leaf.pointer, intermediates: others, usage: .client, now: now) {
        case .valid:
            state.ownProblem = nil
            return []
        case .refused(let error):
            defer { state.ownProblem = error }
            return state.ownProblem == error ? [] : [.ownCertificateRefused(error)]
        }
    }

    private static func validities(_ state: State, now: Timestamp) -> [CertificateValidity] {
        let material: TLSMaterial = state.material
        var found: [CertificateValidity] = []
        func add(_ kind: CertificateValidity.Kind, _ name: String, _ start: Timestamp, _ end: Timestamp) {
            let item = CertificateValidity(kind: kind, name: name, notBefore: start, notAfter: end)
            if !found.contains(item) { found.append(item) }
        }
        for (index, certificate) in material.chain.enumerated() {
            let kind: CertificateValidity.Kind = index == 0 ? .own : .intermediate
            add(kind, certificate.subject, certificate.notBefore, certificate.notAfter)
        }
        for authority in material.authorities {
            add(.authority, authority.subject, authority.notBefore, authority.notAfter)
        }
        for list in material.revocationLists where !isOfReplacedAuthority(list, state, now: now) {
            // The cell may still have the list of a retired authority, which nobody renews.
            guard
                material.ownRevocationLists.contains(where: {
                    $0 === list || RevocationList($0).id == RevocationList(list).id
                })
                    || material.authorities.contains(where: { list.isIssued(by: $0.pointer) })
            else { continue }
            add(.revocationList, list.issuer, list.thisUpdate, list.nextUpdate)
        }
        return found
    }

    /// Whether an overdue list is one that cells distribute, of a CA that is not in this node's chain. Nobody can renew the list of a
    /// replaced CA, and its entries must stay. If the CA is still in use, its own cell reports the failure.
    private static func isOfReplacedAuthority(_ list: X509RevocationList, _ state: State, now: Timestamp) -> Bool {
        let own: [X509Certificate] = state.material.chain.dropFirst() + state.material.authorities
        guard list.nextUpdate < now, !own.contains(where: { list.isIssued(by: $0.pointer) }) else { return false }
        let id: String = RevocationList(list).id
        return state.renewal != nil || state.relayedLists.contains { $0.id == id }
    }
}
