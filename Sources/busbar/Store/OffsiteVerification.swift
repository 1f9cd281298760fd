import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

/// `busbar backup verify URL`. It writes nothing to the bucket.
struct OffsiteVerification: ParsableArguments {
    @Option(help: "Instead of --config: a recovery kit, which must open the backup. It is not installed.")
    var kit: String?

    @OptionGroup var bucket: BucketOptions

    func validate(_ backup: String, config: String?) throws {
        guard BucketURL.isURL(backup) else {
            guard kit == nil || config == nil else { throw ValidationError("Use either --kit or --config") }
            guard !bucket.isGiven else { throw ValidationError("The options of a bucket need its URL") }
            return
        }
        do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") }
        guard (kit == nil) != (config == nil) else {
            throw ValidationError("A URL needs the root key: use either --kit or --config")
        }
    }

    func run(_ url: BucketURL, config: String?, isJSON: Bool) throws {
        guard let kit else {
            return try verify(
                OffsiteBackup(url, config: config ?? "", options: bucket, isReadOnly: true),
                isJSON: isJSON
            )
        }
        let given: RecoveryKit = try RecoveryKit(file: kit, opening: "\(url)")
        let source: RecoverySource = try RecoverySource("\(url)", kit: given, options: bucket, isReadOnly: true)
        if case .bucket(let backup) = source.place { try verify(backup, isJSON: isJSON) }
    }

    private func verify(_ backup: OffsiteBackup, isJSON: Bool) throws {
        var (objects, shown) = (0, ContinuousClock.now)
        let report = try backup.repository.verify {
            objects += 1
            guard .now - shown >= .seconds(5) else { return }
            shown = .now
            StandardStreams.say("Objects: \(objects)")
        }
        var lines: [String] = []
        var spans: [JSONValue] = []
        for span in report.spans {
            let (first, last) = (CivilTime(span.first).iso8601, CivilTime(span.last.time).iso8601)
            lines.append("Can be restored: \(first) to \(last), of incarnation \(span.last.incarnation)")
            spans.append(.object(["from": .string(first), "to": .string(last)]))
        }
        lines +=
            report.gaps.map { "Gap, which a checkpoint has closed: \($0)" } + report.damage.map { "Damaged: \($0)" }
        let result: JSONObject = [
            "backup": .string("\(backup.url)"), "isWhole": .bool(report.damage.isEmpty && !spans.isEmpty),
            "restorable": .array(spans), "gaps": .array(report.gaps.map { .string("\($0)") }),
            "damage": .array(report.damage.map { .string("\($0)") }),
        ]
        CommandOutput.show(result, as: lines, isJSON: isJSON)
        guard report.damage.isEmpty else { throw RestoreFailure("\(backup.url) is corrupt") }
        guard !report.spans.isEmpty else { throw RestoreFailure("\(backup.url) has no complete checkpoint yet") }
        if !isJSON { print("\(backup.url) is whole. Checkpoints: \(report.checkpoints)") }
    }
}
