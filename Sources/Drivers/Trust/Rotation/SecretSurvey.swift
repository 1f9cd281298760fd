import JSONRecords
import SansIO

/// What the members of a cell have, after one of them has sent its ``HeldSecrets`` to all.
struct SecretSurvey {
    /// The response of a member. It has no secrets.
    struct Report: JSONRecord, Equatable, Sendable {
        var version: Int64
        /// Why it cannot store the copy, or put it in force.
        var problem: String?
        var files: SecretInventory
    }

    enum Outcome {
        case report(Report)
        case absent(String)

        init(_ result: Result<PeerReply, PeerLinkError>) {
            switch result {
            case .failure(let error): self = .absent(error.message)
            case .success(let reply):
                let report: Report? = reply.status == 200 ? Report(untrustedJSON: reply.body) : nil
                self = report.map(Outcome.report) ?? .absent("it responds with status \(reply.status)")
            }
        }
    }

    struct Entry {
        let name: String
        let outcome: Outcome

        var report: Report? { if case .report(let report) = outcome { report } else { nil } }
        var isAbsent: Bool { if case .absent = outcome { true } else { false } }
    }

    /// The copy that was sent.
    let held: HeldSecrets
    let own: Entry
    var others: [Entry] = []
    var knowsMembers: Bool = true

    var all: [Entry] { [own] + others }

    /// Why ``held`` may not be the latest copy. Each stage of a rotation is on a majority before the next begins, so a majority
    /// that has nothing later proves it.
    var obstacle: String? {
        guard knowsMembers else { return "\(own.name) does not know the members of its cell yet" }
        if let later = others.first(where: { ($0.report?.version ?? 0) > held.version }) {
            return "\(own.name) lacks the secrets that \(later.name) has"
                + (own.report?.problem.map { ": \($0)" } ?? "")
        }
        guard all.count(where: { !$0.isAbsent }) * 2 <= all.count else { return nil }
        return "no majority of the members responds: " + lagging(needsAll: true).joined(separator: "; ")
    }

    /// A line for each member that does not have ``held`` in force. Absent members count only if all are needed.
    func lagging(needsAll: Bool) -> [String] {
        all.compactMap { entry in
            switch entry.outcome {
            case .absent(let reason): needsAll ? "\(entry.name) does not respond (\(reason))" : nil
            case .report(let report):
                report.problem.map { "\(entry.name): \($0)" }
                    ?? (report.version == held.version ? nil : "\(entry.name) has not stored the secrets yet")
            }
        }
    }

    /// The digests of the secrets that the members use now.
    func digests(of kind: Secret.Kind, user: String?, among entries: [Entry]) -> [String] {
        entries.flatMap { $0.report?.files.entries ?? [] }.filter { $0.kind == kind && $0.user == user }
            .map { held.present(for: $0) }.withoutRepetitions
    }

    /// The digests in the files of all members; nil if one has not told.
    var inFiles: [String]? {
        let reports: [Report] = all.compactMap(\.report)
        return reports.count == all.count ? reports.flatMap(\.files.entries).map(\.digest) : nil
    }
}
