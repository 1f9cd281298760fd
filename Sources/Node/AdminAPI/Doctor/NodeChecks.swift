import AccessPolicy
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import Replication
import SansIO
import TLS

/// What a node checks on its own machine, in any role. It reads files, so it must not run on an event loop.
package struct NodeChecks: Sendable {
    /// The configuration with which the node runs.
    package let configuration: NodeConfiguration
    package let file: String?
    package let certificates: [CertificateStore]
    package let integrity: StoreIntegrity
    package let lastReload: ReloadReport?
    package let vocabulary: PolicyVocabulary

    package init(
        configuration: NodeConfiguration,
        file: String?,
        certificates: [CertificateStore],
        integrity: StoreIntegrity,
        lastReload: ReloadReport?,
        vocabulary: PolicyVocabulary
    ) {
        (self.configuration, self.file, self.certificates) = (configuration, file, certificates)
        (self.integrity, self.lastReload, self.vocabulary) = (integrity, lastReload, vocabulary)
    }

    /// The most findings about the configuration, of each severity.
    private static let maximumRemarks: Int = 20

    private var node: String { configuration.node }

    /// The findings, and the configuration as the file has it now; nil if there is no usable file.
    package func run(now: Timestamp) -> (findings: [Finding], written: NodeConfiguration?) {
        var (findings, written) = checkFile()
        if let keys = lastReload?.needsRestart, !keys.isEmpty {
            let problem = "changed settings are not in use: \(keys.joined(separator: ", "))"
            findings.append(Finding(.warning, "configuration", node, problem, remedy: "Restart the node."))
        }
        // In a cell, another member may have confirmed them since.
        for refusal in lastReload?.refused ?? [] where configuration.cellMembers == nil {
            if refusal.needsConfirmation {
                let problem: String = "\(refusal.entry ?? "an edit") in \(refusal.file) needs a confirmation"
                findings.append(Finding(.warning, "settings", node, problem, remedy: "It is \(refusal.reason)."))
            } else if refusal.entry != nil, refusal.line == nil {
                // The check of the files has found the errors that have a line.
                let remedy: String = "Correct the file, and run `busbar config reload`."
                findings.append(Finding(.warning, "configuration", node, "\(refusal)", remedy: remedy))
            }
        }
        if let cells = written?.group?.cells, cells != configuration.group?.cells {
            let problem: String = "it has not divided its machine among the cells \(cells.joined(separator: ", ")) yet"
            let remedy: String =
                "When all members run, repeat `busbar cluster grow --cells \(cells.count) --start` there."
            findings.append(Finding(.warning, "group", node, problem, remedy: remedy))
        }
        findings += checkKit()
        return (findings + certificates.flatMap { check($0.status, now: now) } + checkStore() + checkDisk(), written)
    }

    private func checkFile() -> ([Finding], NodeConfiguration?) {
        guard let file else { return ([], nil) }
        func findings(_ severity: Finding.Severity, _ texts: [String], in file: String) -> [Finding] {
            let rest = texts.count - Self.maximumRemarks
            return (texts.prefix(Self.maximumRemarks) + (rest > 0 ? ["\(rest) more; see `busbar config check`"] : []))
                .map {
                    Finding(
                        severity,
                        "configuration",
                        node,
                        "\(file): \($0)",
                        remedy: "Correct it, and run `busbar config reload` there."
                    )
                }
        }
        do {
            let (written, problems) = try ConfigurationFile.check(file)
            let warnings = written.allWarnings(with: vocabulary) + [written.adminWarning].compactMap { $0 }
            return (findings(.error, problems, in: file) + findings(.warning, warnings, in: file), written)
        } catch {
            let invalid = error as? ConfigurationFile.Invalid
            return (findings(.error, invalid?.problems ?? ["\(error)"], in: invalid?.file ?? file), nil)
        }
    }

    private func checkKit() -> [Finding] {
        let problem: String
        do {
            guard let file, let record = try KitRecord(beside: file), record.recipient == nil,
                case let changed = record.changedFiles, !changed.isEmpty
            else { return [] }
            problem =
                "its recovery kit of \(record.written) is stale; changed since: \(changed.joined(separator: ", "))"
        } catch {
            problem = "its recovery kit may be stale: \(error)"
        }
        let remedy = "Run `busbar kit write FILE` there, and move the file off the machine (docs/operations/backup.md)."
        return [Finding(.warning, "kit", node, problem, remedy: remedy)]
    }

    private func check(_ status: CertificateStatus, now: Timestamp) -> [Finding] {
        var findings = status.validities.compactMap { Self.check($0, of: node, now: now) }
        if let problem = status.renewal?.problem {
            let remedy =
                "Run `busbar doctor` at the cell of peers.enrolledBy (docs/reference/certificates.md#automatic-renewal)."
            findings.append(
                Finding(.warning, "enrollment", node, "its certificates cannot be renewed: \(problem)", remedy: remedy)
            )
        }
        if status.usesFormerFiles {
            let problem = "its certificate files cannot be used, so it keeps the former ones until it restarts"
            findings.append(
                Finding(.error, "certificate", node, problem, remedy: "Correct the file that its log names.")
            )
        }
        return findings
    }

    /// For certificates, the thresholds are those of the alerts.
    static func check(_ item: CertificateValidity, of node: String, now: Timestamp) -> Finding? {
        let (left, life, end) = (item.notAfter - now, item.notAfter - item.notBefore, CivilTime(item.notAfter).iso8601)
        if item.kind == .revocationList {
            guard left < .zero else { return nil }
            let problem = "the revocation list of \(item.name) was due for an update at \(end)"
            return Finding(
                .warning,
                "certificate",
                node,
                problem,
                remedy: "Install a new list (docs/operations/encryption.md#certificates)."
            )
        }
        guard left < life * 3 / 10 else { return nil }
        let problem = "the certificate \(item.name) \(left < .zero ? "expired" : "expires") at \(end)"
        return Finding(
            left < life / 10 ? .error : .warning,
            "certificate",
            node,
            problem,
            remedy: "Renew it (docs/operations/encryption.md#certificates)."
        )
    }

    private func checkStore() -> [Finding] {
        let status = integrity.status
        var findings: [Finding] = []
        if let first = status.findings.first {
            let remedy =
                configuration.cellMembers == nil
                ? "Check the disk, stop the node, and run `busbar store repair`."
                : "Check the disk. The member fetches an intact copy by itself."
            findings.append(
                Finding(.error, "store", node, "its store is corrupt: \(first.file): \(first.detail)", remedy: remedy)
            )
        }
        if let error = status.scrubError {
            findings.append(
                Finding(
                    .warning,
                    "store",
                    node,
                    "the scrub fails: \(error)",
                    remedy: "Check the disk and the permissions."
                )
            )
        }
        return findings
    }

    private func checkDisk() -> [Finding] {
        let (directory, minimum) = (configuration.dataDirectory, configuration.store.minimumFreeBytes)
        var disk = statvfs()
        guard statvfs(directory, &disk) == 0 else {
            return [
                Finding(.error, "disk", node, "\(directory) is not accessible", remedy: "Check the disk and its mount.")
            ]
        }
        let free = UInt64(disk.f_bavail) * UInt64(disk.f_frsize)
        guard free < 2 * minimum else { return [] }
        let limit: UInt64 = configuration.cellMembers == nil ? minimum : CellRoom.limit(for: minimum)
        let problem = "\(directory) has \(free >> 20) MB free, and the node refuses new data below \(limit >> 20) MB"
        return [
            Finding(
                free < limit ? .error : .warning,
                "disk",
                node,
                problem,
                remedy: "Free space, or empty queues that nobody needs."
            )
        ]
    }
}
