import ArgumentParser
import CellMember
import EmbeddedStore
import Enrollment
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts
import Transport

/// `busbar restore URL`.
extension RestoreCommand {
    func validateOffsite() throws {
        do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") }
        guard (kit == nil) != (config == nil), data == nil else {
            throw ValidationError("A URL needs the root key: use either --kit or --config, and not --data")
        }
        guard log == nil else { throw ValidationError("--log is only for a backup in a directory") }
        guard address == nil || kit != nil else { throw ValidationError("--address needs --kit") }
        guard !follow || until == nil && !promote else {
            throw ValidationError("--follow excludes --until and --promote; `busbar promote` ends it")
        }
    }

    func runOffsite() async throws {
        let url = try BucketURL(backup)
        let file = try kit.map { try install(RecoveryKit(file: $0), for: url) } ?? config ?? ""
        do {
            try restore(open(url, config: file))
        } catch let damage as RepositoryDamage {
            let advice = damage.lastRestorable.map { ". To accept that, add --until \(CivilTime($0).iso8601)" }
            throw RestoreFailure("\(damage)\(advice ?? "")")
        } catch let error as StoreError {
            throw RestoreFailure(error.message)
        }
        if promote { return try await PromoteCommand.promote(config: file) }
        if !follow { print("The copy does not serve until `busbar promote --config \(file)` replaces the original.") }
    }

    /// Writes the kit's files only when they have opened the backup. Returns the configuration file.
    private func install(_ kit: RecoveryKit, for url: BucketURL) throws -> String {
        var kit = kit
        try kit.withFiles { _ = try open(url, config: kit.configuration.path) }
        try kit.dropOtherMembers()
        try KitCommand.install(&kit, at: address, replacing: false, alone: true)
        return kit.configuration.path
    }

    private func open(_ url: BucketURL, config: String) throws -> OffsiteBackup {
        let data = try Self.dataDirectory(in: config)
        try RestoreDirectory.check(data, url: "\(url)")
        try Self.requireNoCell(in: data)
        let backup = try OffsiteBackup(url, config: config)
        guard !promote || backup.node.offsite?.bucket.url == url else {
            throw RestoreFailure("--promote needs \(url) in the section `offsite` of \(config)")
        }
        return backup
    }

    private func restore(_ backup: OffsiteBackup) throws {
        var store = backup.node.store
        store.directory = try Self.dataDirectory(in: backup.config)
        let data = store.directory
        FileDescriptorLimit.raise()
        let owner = try DataOwner(of: data)
        defer { owner.end() }
        let restore = try backup.restore(into: store)
        CellDirectory.noteReplacedStore(in: data)
        try InviterFile.remove(in: data)
        guard !follow else { return try Self.follow(restore, backup, data: data) }
        let isMember = backup.node.cellMembers != nil
        let past = try until.flatMap { Timestamp(rfc3339: $0) }.map(restore.restore(until:))
        let point = try past?.point ?? restore.restoreLatest()
        print("Restored \(backup.url) to \(data). The recovery point is \(CivilTime(point.time).iso8601).")
        let known = restore.accessTime ?? point.time
        if known > point.time {
            print("Accounts, IAM, tenant keys and revocations are those of \(CivilTime(known).iso8601).")
        }
        for line in past?.notes ?? [] { print(line) }
        print("The backup cannot know the following. Repeat them before clients connect:")
        for line in Self.unknown(after: known, past: point.time, isMember: isMember) { print("  - \(line)") }
    }

    private static func follow(_ restore: OffsiteRestore, _ backup: OffsiteBackup, data: String) throws {
        let interval = backup.node.offsite?.interval ?? .seconds(2)
        var (latest, shown): (Timestamp?, ContinuousClock.Instant?)
        try restore.follow {
            let end = ContinuousClock.now + interval
            while .now < end, !PromotionLock.isRequested(in: data) { Thread.sleep(forTimeInterval: 0.1) }
        } reached: { point in
            latest = point.time
            guard shown.map({ .now - $0 >= .seconds(60) }) ?? true else { return }
            shown = .now
            print("Following \(backup.url). The recovery point is \(CivilTime(point.time).iso8601).")
            _ = StandardStreams.flush()
        }
        print("Ended for a promotion.\(latest.map { " The recovery point is \(CivilTime($0).iso8601)." } ?? "")")
    }

    private static func unknown(after known: Timestamp, past: Timestamp, isMember: Bool) -> [String] {
        let files =
            "settings, admin tokens, CAs" + (isMember ? "" : ", declared keys, revocation lists, the gossip key")
        let policies = "changes of resource policies, connections and webhook secrets after \(CivilTime(past).iso8601)"
        return [
            "revocations, deletions of keys and account moves after \(CivilTime(known).iso8601)",
            "changes of files since the kit was written: \(files)",
        ] + (known > past ? [policies] : [])
    }
}
