import SansIO
import StackCalls

/// Something that a template lacks, or that its user must do.
package struct ExportRemark: Hashable, Comparable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        /// A call was refused, so the template may be incomplete.
        case unread
        case leftOut
        case attention

        fileprivate var heading: String {
            switch self {
            case .unread: "Could not be read, so the template is incomplete:"
            case .leftOut: "Does not move:"
            case .attention: "Needs your attention:"
            }
        }

        fileprivate var rank: Int { Self.allCases.prefix { $0 != self }.count }
    }

    package let kind: Kind
    @TextKey package var subject: String
    @TextKey package var reason: String

    package static func < (left: ExportRemark, right: ExportRemark) -> Bool {
        guard left.kind == right.kind else { return left.kind.rank < right.kind.rank }
        return left._reason == right._reason ? left._subject < right._subject : left._reason < right._reason
    }

    /// Sorted remarks as text, with each reason once above its subjects.
    package static func lines(of remarks: [ExportRemark]) -> [String] {
        var lines: [String] = []
        var previous: ExportRemark?
        for remark in remarks {
            if remark.kind != previous?.kind { lines += ["", remark.kind.heading] }
            if remark.kind != previous?.kind || remark._reason != previous?._reason {
                lines.append("  \(remark.reason)")
            }
            lines.append("    - \(remark.subject)")
            previous = remark
        }
        return lines
    }
}

/// Collects the remarks of one export.
final class RemarkList {
    private var remarks: Set<ExportRemark> = []

    var sorted: [ExportRemark] { remarks.sorted() }

    func add(_ kind: ExportRemark.Kind, _ subject: String, _ reason: String) {
        remarks.insert(ExportRemark(kind: kind, subject: subject, reason: reason))
    }

    func add(contentsOf other: RemarkList) { remarks.formUnion(other.remarks) }

    /// Notes what a refused call hides. An outage ends the export, because a second try may get everything.
    func note(_ failure: CallFailure, hiding subject: String) throws(CallFailure) {
        guard failure.kind != .uncertain else { throw failure }
        add(.unread, subject, failure.message)
    }
}
