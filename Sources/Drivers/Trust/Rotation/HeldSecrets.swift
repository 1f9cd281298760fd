import JSONRecords

/// The secrets that rotations have given a cell, and the rotations that are unfinished. Every member keeps a copy outside its data
/// directory. No part of it is in the store, because backups would pass the new secrets to whoever has the former ones.
package struct HeldSecrets: JSONRecord, Equatable, Sendable {
    /// Of two copies, the one with the higher version counts. It is 0 until the first rotation.
    package var version: Int64 = 0
    package var replacements: [SecretReplacement] = []
    /// The root keys that the cell has had or was about to get, latest first. Each may open a backup.
    package var rootKeys: [String] = []
    package var rotations: [Rotation] = []
    /// Latest first.
    package var finished: [FinishedRotation] = []
    /// The members when the leader made this version. Only they and a leader are sent it, because the sender's own list may be older.
    var members: [String]?

    package static let maximumRootKeys: Int = 100
    static let maximumFormerAuthorities: Int = 4
    static let maximumFinished: Int = 16
    /// Beyond this many, a replacement forgets the digests that no member has in a file.
    static let maximumReplaced: Int = 256

    package init() {}

    func isMeant(for member: String) -> Bool { version == 0 || members?.contains(member) == true }

    /// What stands in for the content of a configured file; nil if that counts itself.
    package func replacement(for configured: Secret) -> SecretReplacement? { replacement(for: configured.digest) }

    func replacement(for digest: String) -> SecretReplacement? { replacements.first { $0.replaced.contains(digest) } }

    /// The secret to use in place of the content of a configured file.
    package func present(for configured: Secret) -> Secret { replacement(for: configured)?.secret ?? configured }

    /// The digest of the same.
    func present(for entry: SecretInventory.Entry) -> String {
        replacement(for: entry.digest)?.secret.digest ?? entry.digest
    }

    /// The tokens that are valid for those of a token file, newest first. Each depends on a line of the file, so removing that
    /// locks the user out.
    package func tokens(for configured: [String]) -> [String] {
        guard version > 0 else { return configured }
        let present: [Secret] = configured.map { self.present(for: Secret(.adminToken, key: $0)) }
        let digests: [String] = present.map(\.digest)
        let offered: [Secret] = rotations.filter { $0.subject == .adminToken && $0.stage == .distributing }
            .flatMap(\.replacements).filter { $0.replaced.contains(where: digests.contains) }.map(\.secret)
        return (offered + present).map(\.key).withoutRepetitions
    }

    /// The copy that a member keeps when it is offered another one. No root key is ever dropped for that.
    package func adopting(_ other: HeldSecrets) -> HeldSecrets {
        guard other.version > version else { return self }
        var result: HeldSecrets = other
        result.rootKeys = Array((result.rootKeys + rootKeys).withoutRepetitions.prefix(Self.maximumRootKeys))
        return result
    }

    mutating func keep(rootKeys new: [String]) {
        rootKeys = Array((new + rootKeys).withoutRepetitions.prefix(Self.maximumRootKeys))
    }

    /// Replaces the record of an unfinished rotation.
    mutating func update(_ rotation: Rotation) {
        assert(rotations.count(where: { $0.id == rotation.id }) >= 1, "only an unfinished rotation changes")
        rotations = rotations.map { $0.id == rotation.id ? rotation : $0 }
    }

    /// Puts the secrets of a rotation into use. `inFiles` are the digests in the files of all members; nil if one is absent.
    mutating func switchOver(_ rotation: Rotation, inFiles: [String]?) {
        precondition(rotation.stage == .distributing, "a rotation switches once")
        for var new in rotation.replacements {
            let covered: [String] = new.replaced
            let isEarlier: (SecretReplacement) -> Bool = { [kind = new.secret.kind] in
                $0.secret.kind == kind && (kind != .adminToken || covered.contains($0.secret.digest))
            }
            for earlier in replacements where isEarlier(earlier) {
                new.replaced += [earlier.secret.digest] + earlier.replaced
                if rotation.subject.isAuthority { new.former += [earlier.secret] + earlier.former }
            }
            new.replaced = new.replaced.withoutRepetitions.filter { [own = new.secret.digest] in $0 != own }
            if let inFiles {
                new.replaced = new.replaced.enumerated()
                    .filter { $0.offset < Self.maximumReplaced || inFiles.contains($0.element) }.map(\.element)
            }
            let former: [Secret] = new.former.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
            new.former = Array(former.prefix(Self.maximumFormerAuthorities))
            replacements = [new] + replacements.filter { !isEarlier($0) }
        }
        var next: Rotation = rotation
        next.stage = .switching
        update(next)
    }

    mutating func finish(_ rotation: Rotation, isCancelled: Bool, at time: Int64) {
        rotations.removeAll { $0.id == rotation.id }
        let record: FinishedRotation = FinishedRotation(
            id: rotation.id,
            subject: rotation.subject,
            user: rotation.user,
            isCancelled: isCancelled,
            time: time
        )
        finished = Array(([record] + finished).prefix(Self.maximumFinished))
    }
}

extension Array where Element: Hashable {
    /// Each element once, in order.
    var withoutRepetitions: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}
