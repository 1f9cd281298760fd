import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

/// `busbar restore URL`.
extension RestoreCommand {
    func validateOffsite() throws {
        do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") }
        guard kit == nil else {
            throw ValidationError(
                "--kit is only for a backup in a directory. For a URL, use `busbar recover URL --kit KIT`"
            )
        }
        guard config != nil, data == nil else {
            throw ValidationError("A URL needs the root key: use --config, and not --data")
        }
        guard log == nil else { throw ValidationError("--log is only for a backup in a directory") }
        guard !follow || until == nil else {
            throw ValidationError("--follow excludes --until; `busbar promote` ends it")
        }
        guard !follow || !yes else {
            throw ValidationError("--follow never asks; give --yes to `busbar promote`")
        }
    }

    func runOffsite() throws {
        let url = try BucketURL(backup)
        let file: String = config ?? ""
        do {
            try restore(open(url, config: file))
        } catch let damage as RepositoryDamage {
            let advice = damage.lastRestorable.map { ". To accept that, add --until \(CivilTime($0).iso8601)" }
            throw RestoreFailure("\(damage)\(advice ?? "")")
        } catch let error as StoreError {
            throw RestoreFailure(error.message)
        }
        if !follow { print("The copy does not serve until `busbar promote --config \(file)` replaces the original.") }
    }

    private func open(_ url: BucketURL, config: String) throws -> OffsiteBackup {
        // A unit that follows may start again after the promotion, and must not displace the store that has served.
        if follow {
            let data = try Self.dataDirectory(in: config)
            try StoreSwap(data: data).requireFinished()
            try RestoreDirectory.check(data, url: "\(url)")
            try Self.requireNoCell(in: data)
        }
        return try OffsiteBackup(url, config: config, options: bucket)
    }

    private func restore(_ backup: OffsiteBackup) throws {
        let data: String = try Self.dataDirectory(in: backup.config)
        let consent: GainConsent = follow ? .reporting : GainConsent(yes: yes)
        var pipeline = RestorePipeline(.bucket(backup), into: data, node: backup.node, consent: consent)
        guard !follow else { return try Self.follow(pipeline, at: backup.url) }
        pipeline.until = until.flatMap { Timestamp(rfc3339: $0) }
        pipeline.replacesStore = true
        try review()
        let report: RestoreReport = try pipeline.run()
        for line in report.lines { print(line) }
        print("The backup cannot know the following. Repeat them before clients connect:")
        // A single node keeps more in its files, also one that has been a member.
        let isMember: Bool = try backup.node.cellMembers != nil && StoredIdentities.isOfCell(storeIn: data)
        for line in Self.unknown(after: report.accessTime, past: report.time, isMember: isMember) {
            print("  - \(line)")
        }
    }

    private static func follow(_ pipeline: RestorePipeline, at url: BucketURL) throws {
        var latest: Timestamp?
        var shown: ContinuousClock.Instant?
        try pipeline.follow { time in
            latest = time
            guard shown.map({ .now - $0 >= .seconds(60) }) ?? true else { return }
            shown = .now
            print("Following \(url). The recovery point is \(CivilTime(time).iso8601).")
            _ = StandardStreams.flush()
        }
        print("Ended for a promotion.\(latest.map { " The recovery point is \(CivilTime($0).iso8601)." } ?? "")")
    }

    private static func unknown(after known: Timestamp, past: Timestamp, isMember: Bool) -> [String] {
        let files =
            "this machine's own settings, admin tokens, CAs"
            + (isMember ? "" : ", declared keys, revocation lists, the gossip key")
        let policies = "changes of the secrets of connections and MQTT, after \(CivilTime(past).iso8601)"
        return [
            "revocations, deletions of keys and account moves after \(CivilTime(known).iso8601)",
            "changes of files since the kit was written: \(files)",
        ] + (known > past ? [policies] : [])
    }
}
