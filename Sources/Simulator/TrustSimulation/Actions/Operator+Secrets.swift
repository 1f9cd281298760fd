import Backups
import Replication
import SansIO
import Simulation

/// Rotations, kits and backups.
extension Operator {
    /// `busbar rotate`, which begins a rotation unless the leader knows it, and waits for its end.
    func rotate(_ subject: Rotation.Subject, in site: Site) throws {
        var order: RotationOrder = RotationOrder(id: "r\(nextNumber())", subject: subject)
        var former: [Secret] = []
        var newRoot: AuthorityForge.Root = root
        if subject == .adminToken {
            order.user = Installation.admin
            order.token = installation.tools.cipher.makeRootKey()
        }
        try command("rotate \(subject.rawValue), in \(site.name)", at: site) {
            let status: RotationStatus = try ask(site) { $0.rotator.survey(completion: $1) }
            if !(status.rotations.map(\.id) + status.finished.map(\.id)).contains(order.id) {
                let leader: Leadership = try leader(of: site)
                former = subject.kinds.compactMap(leader.process.files.present)
                if subject.isAuthority, order.replacement == nil {
                    let forge: AuthorityForge = AuthorityForge(
                        certificates: certificates,
                        present: try leader.rotator.authorities(),
                        now: now
                    )
                    if subject == .rootAuthority { newRoot = try forge.makeRoot { generator.next() } }
                    order.replacement = try forge.replace(subject, with: newRoot, edgeSubtrees: nil) {
                        generator.next()
                    }
                }
                _ = try ask(site) { $0.rotator.begin(order, completion: $1) }
            }
            try awaitRotation(order.id, in: site)
        }
        root = newRoot
        noteReplaced(former, in: site)
    }

    private func awaitRotation(_ id: String, in site: Site) throws {
        var waiting: [String] = []
        for _ in 0..<12 {
            let status: RotationStatus = try ask(site) { $0.rotator.survey(completion: $1) }
            if status.finished.contains(where: { $0.id == id }) { return }
            guard let entry = status.rotations.first(where: { $0.id == id }) else { throw JoinFailure("it is unknown") }
            waiting = entry.waitingFor
            if waiting.contains(where: { $0.hasSuffix("for connections to follow") }) {
                installation.leap(by: .seconds(130))
            }
            installation.run(for: .milliseconds(600))
        }
        throw JoinFailure("it waits for \(waiting)")
    }

    private func noteReplaced(_ secrets: [Secret], in site: Site) {
        ledger.formerSecrets[site.name, default: []] += secrets
        // A directory has the secrets of its day, so the operator needs a new one.
        directories[site.name] = nil
        for secret in secrets where secret.certificate != nil {
            let key: String = ModelPEM.key.bodies(in: secret.key)[0]
            ledger.revocations.append(
                Ledger.Revocation(
                    key: key,
                    owner: "a former \(secret.kind.rawValue)",
                    certificates: certificates.issued.count
                )
            )
        }
    }

    /// `busbar kit write`, or `busbar kit replace`. Both wait until the kit is in full effect.
    func writeKit(of site: Site, isReplacing: Bool) throws {
        let secret: KitSecret = try KitSecret(sealer: installation.tools.sealer, certificates: certificates, now: now)
        let earlier: [Kit] = ledger[site.name].kits
        var files: NodeFiles?
        try command("kit \(isReplacing ? "replace" : "write"), in \(site.name)", at: site) {
            let leader: Leadership = try leader(of: site)
            files = files ?? leader.process.files.contents
            try tell(site) { leader, done in
                guard isReplacing else {
                    return leader.kits.register(secret.recipient, isFromFile: false, completion: done)
                }
                leader.kits.replace(by: secret.recipient, completion: done)
            }
            try wait(for: "\(leader.kits.pending)", limit: .seconds(10)) {
                !leader.isServing || leader.kits.pending.isEmpty && leader.upload?.isCurrent != false
            }
            guard leader.isServing else { throw JoinFailure("the leader has changed") }
        }
        guard let files else { preconditionFailure("the command has read the files") }
        ledger[site.name].kits = (isReplacing ? [] : earlier) + [Kit(secret: secret, files: files)]
        guard isReplacing else { return }
        noteReplaced([files.present(.rootKey)].compactMap { $0 }, in: site)
        try settle()
        for kit in earlier { try requireLockedOut(kit, of: site) }
    }

    private func requireLockedOut(_ kit: Kit, of site: Site) throws {
        guard let bucket = site.serving?.bucket else { return }
        do {
            _ = try RecoverySource(.bucket(bucket), kit: kit, in: installation).read(until: nil)
        } catch {
            return figures["kits locked out", default: 0] += 1
        }
        throw Breach(.revoked, "a replaced kit of \(site.name) reads a later backup")
    }

    /// `busbar backup enable`, with a standby address for a cell.
    func enableBackup(of site: Site) throws {
        let url: String = "s3://backups/\(site.name)-\(nextNumber())"
        installation.buckets[url] = MemoryBucket()
        moments[site.name] = []
        try set(Setting(name: SettingKey.offsiteURL, value: url), in: site)
        try keepSpare(installation.addHost(), for: site)
        try command("backup enable, until it is current", at: site) {
            try wait(for: "the backup", limit: .seconds(10)) { site.serving?.upload?.isCurrent == true }
        }
    }

    func keepSpare(_ host: Host, for site: Site) throws {
        spares[site.name] = host
        if site.role == .node { try set(Setting(name: Leadership.standbySetting, value: host.address), in: site) }
    }

    func backUpToDirectory(_ site: Site) throws {
        try settle()
        installation.say("$ backup, of \(site.name)")
        directories[site.name] = DirectoryBackup(
            place: site.place,
            time: now,
            contents: ledger[site.name],
            names: ledger.names[site.name] ?? []
        )
    }
}
