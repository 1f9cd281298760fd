import Backups
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import Replication
import SansIO
import ServiceKit
import Simulation

/// `busbar recover` on one machine. The product's `Recovery` decides which steps are taken.
final class RecoveryCommand {
    let copy: RestoredCopy
    private(set) var recovery: Recovery

    private unowned let user: Operator
    private let source: RecoverySource
    private let until: Timestamp?
    /// The certificate for peers in the backup.
    private let former: Certificate
    /// They are on disk before the first request, so a repetition has the same.
    private let keys: NodeKeys
    private var request: SwitchRequest?
    private var hasRun: Bool = false

    private var host: Host { copy.host }
    private var now: Timestamp { host.machine.now }

    init(_ purpose: Recovery.Purpose, from source: RecoverySource, until: Timestamp?, on host: Host, by user: Operator)
        throws
    {
        self.user = user
        self.source = source
        self.until = until
        let files: NodeFiles = source.files
        former = try user.certificates.certificates(in: files.credentials.peers.chain, name: "the chain")[0]
        let subject: Recovery.Subject = Recovery.Subject(
            cell: files.identity.cell,
            node: files.identity.node,
            issuer: files.isIssuing ? .own : files.role == .edge ? .edgeAuthority : .nodeAuthority,
            hasCredential: true,
            isRegistered: source.credential != nil,
            isCertificateExpired: former.notAfter <= host.machine.now
        )
        recovery = Recovery(purpose, of: subject, now: host.machine.now, random: user.generator.next())
        copy = RestoredCopy(files, on: host)
        keys = NodeKeys(user.certificates)
    }

    /// Whether the store has been changed for its promotion.
    private var isCommitted: Bool {
        recovery.isPrepared && (copy.marker()?.promotingTo != nil || recovery.next == .serve)
    }

    /// Takes all steps before the start of the node, or goes on with them.
    func run() throws {
        if hasRun { recovery.resume(isCommitted: isCommitted, random: user.generator.next()) }
        hasRun = true
        do {
            while let step = recovery.next, step != .serve {
                let outcome: Recovery.Outcome = try perform(step)
                try recovery.finish(outcome)
                // Each step takes a moment, in which a fault may come.
                user.installation.run(for: .milliseconds(30))
                if user.mishaps.isInterrupted { throw JoinFailure("it is interrupted after the step \(step)") }
            }
        } catch {
            if error as? SwitchFailure == .withdrawn { copy.setMarker(nil) }
            if !isCommitted { cancelSwitch() }
            throw error
        }
        copy.files.recovery = recovery
    }

    private func cancelSwitch() {
        do { try request.take()?.cancel(now: now) } catch {
            user.installation.say("the switch is not cancelled: \(error)")
        }
    }

    private func perform(_ step: Recovery.Step) throws -> Recovery.Outcome {
        let promotion: CellPromotion = CellPromotion(site: copy)
        switch step {
        case .install: copy.files.kit = source.kit.secret.recipient
        case .restore: try copy.restore(from: source, until: until)
        case .issue:
            let api: [Certificate] = try user.certificates.certificates(
                in: copy.files.credentials.api ?? "",
                name: "api.pem"
            )
            try user.issue(&copy.files, as: recovery.freshName, hosts: [host.address] + api[0].identity.dnsNames)
        case .enroll: return try enroll()
        case .standIn: try standIn()
        case .check: try promotion.check()
        case .stopOriginal: try stopOriginal()
        case .promote where recovery.purpose == .rehearsal: try promotion.rehearse(id: recovery.incarnationID)
        case .promote: try promote(promotion)
        case .serve: preconditionFailure("the caller starts the node")
        }
        return .done
    }

    private func enroll(followsRoots: Bool = true) throws -> Recovery.Outcome {
        let files: NodeFiles = copy.files
        let isEdge: Bool = files.role == .edge
        var order: RecoveryOrder = RecoveryOrder(
            role: files.role,
            cell: files.identity.cell,
            node: recovery.freshName,
            hosts: isEdge ? [] : [host.address]
        )
        order.credential = source.credential
        order.formerCertificate = former.pem
        let learned: [NodeEndpoint] = try copy.acquaintances.hosts(of: files.registrar.cell).map {
            NodeEndpoint(host: $0, port: HostNetwork.enrollmentPort)
        }
        do {
            let issued: NodeCredentialSet = try user.join(on: host, roots: files.credentials.peers.roots) {
                $0.recover(
                    order,
                    key: source.kit.secret.credentialKey,
                    peerKey: keys.peer,
                    apiKey: isEdge ? nil : keys.api,
                    at: learned + files.registrar.addresses.filter { !learned.contains($0) },
                    registrar: files.registrar.cell,
                    completion: $1
                )
            }
            copy.files.take(issued, for: keys, as: recovery.freshName)
            return .done
        } catch JoinError.refused(let reason) {
            return .issuerRefused(reason)
        } catch JoinError.unavailable(let reason) {
            return .issuerAway(reason)
        } catch JoinError.unverified(let reason, let listeners) {
            guard followsRoots, let roots = try fetchRoots(at: listeners) else { return .issuerAway(reason) }
            user.installation.say("the recovery follows a change of the root CA")
            copy.files.credentials.peers.roots += roots
            return try enroll(followsRoots: false)
        }
    }

    private func fetchRoots(at listeners: [NodeEndpoint]) throws -> String? {
        let peers: EdgeCredentials = copy.files.credentials.peers
        let authority: Certificate = try user.certificates.certificates(in: peers.chain, name: "the chain")[1]
        return try user.join(on: host, roots: peers.roots, kind: .unverified) { [user, copy] joiner, done in
            joiner.fetchRoots(
                for: copy.files.role,
                signedBy: authority,
                at: listeners,
                random: { user.generator.next() },
                completion: { done(.success($0)) }
            )
        }
    }

    /// Gives the node of a rehearsal a certificate that only it trusts.
    private func standIn() throws {
        let certificates: ModelCertificates = user.certificates
        let files: NodeFiles = copy.files
        let root: NewAuthority = try .make(
            "rehearsal",
            signedBy: nil,
            permitted: nil,
            certificates: certificates,
            now: now
        ) {
            user.generator.next()
        }
        var names: CertificateIdentity = former.identity
        names.uris = [NodeIdentity.of(files.identity.cell, recovery.freshName, authority: files.identity.authority).uri]
        let validity: ClosedRange<Timestamp> = now...(now + .seconds(86_400))
        var issued: NodeCredentialSet = files.credentials
        issued.peers.roots += root.certificate
        issued.peers.chain = try certificates.authority(certificate: root.certificate, key: root.key).issue(
            LeafDraft(commonName: recovery.freshName, names: names, serial: [2], validity: validity),
            to: certificates.request(forKey: keys.peer)
        ).pem
        copy.files.take(issued, for: keys, as: recovery.freshName)
    }

    private func stopOriginal() throws {
        guard let bucket = source.bucket else { preconditionFailure("a planned switch has a bucket") }
        let repository: Repository = try source.open(bucket).repository
        let asking: SwitchRequest = SwitchRequest(
            repository,
            id: recovery.incarnationID,
            of: try repository.highestIncarnation()
        )
        request = asking
        for round in 0..<18 {
            switch try asking.poll(now: now) {
            case .ready: return
            case .withdrawn: throw SwitchFailure.withdrawn
            case .waiting: if user.mishaps.isInterrupted { throw JoinFailure("it is interrupted") }
            }
            // An idle leader looks at its bucket once a minute.
            if round % 6 == 1 { user.installation.leap(by: .seconds(60)) }
            user.installation.run(for: .seconds(1))
        }
        throw JoinFailure("the original has not answered")
    }

    private func promote(_ promotion: CellPromotion) throws {
        let url: String? = try Leadership.state(in: copy.store).value(of: SettingKey.offsiteURL)
        guard let bucket = source.bucket ?? url.flatMap({ user.installation.buckets[$0] }) else {
            _ = try promotion.runWithoutBucket(now: now, random: recovery.incarnationID)
            return
        }
        let repository: Repository = try source.open(bucket).repository
        if source.bucket == nil {
            if copy.marker() == nil,
                let restored = try copy.store.value(at: RestoredBackup.key).flatMap(RestoredBackup.init(row:))
            {
                copy.setMarker(
                    try restored.marker(url: "the bucket", in: repository, now: now, id: recovery.incarnationID)
                )
            }
        } else if until == nil, copy.marker()?.promotingTo == nil {
            // A promotion first catches up.
            try copy.restore(from: source, until: nil)
            if let request, let point = copy.marker()?.point, try !request.isReached(by: point) {
                throw JoinFailure("the copy lacks the last changes of the original")
            }
        }
        _ = try promotion.run(in: repository, id: recovery.incarnationID)
    }
}
