import EventModel
import SansIO

/// Decides for one call of another cell: by the policies of this cell, and by what the caller's cell has said about the
/// caller's own (decision 76).
///
/// A question without an answer is noted and refused. The caller's cell then gets the ``open`` questions, and repeats the call.
package final class CallerPolicies: AccessDecider {
    /// What the two cells know.
    package struct Knowledge {
        /// By the text of the question.
        package var answers: [TextKey: AccessVerdict]
        /// The ARN of a key that the caller's cell has checked for the call.
        package var checkedKey: String?
        package var isFromPoller: Bool
        /// Whether this cell lacks an account.
        package var isRemote: (AccountID) -> Bool
        /// Whether the certificate of the caller's cell covers an account.
        package var isCovered: (AccountID) -> Bool

        package init(
            answers: [TextKey: AccessVerdict],
            checkedKey: String?,
            isFromPoller: Bool,
            isRemote: @escaping (AccountID) -> Bool,
            isCovered: @escaping (AccountID) -> Bool
        ) {
            self.answers = answers
            self.checkedKey = checkedKey
            self.isFromPoller = isFromPoller
            self.isRemote = isRemote
            self.isCovered = isCovered
        }
    }

    /// The most questions of one round, and the bytes after which further ones wait for the next.
    package static let maximumQuestions: Int = 512
    private static let maximumBytes: Int = 512 << 10

    /// The texts of the questions without an answer, in the order in which they came.
    package private(set) var open: [String] = []
    private var noted: Set<TextKey> = []
    private var notedBytes: Int = 0
    private var isChecking: Bool = false
    private let local: any AccessDecider
    private let knowledge: Knowledge

    package init(_ knowledge: Knowledge, local: any AccessDecider) {
        self.knowledge = knowledge
        self.local = local
    }

    /// Whether every verdict so far was a true one.
    package var isComplete: Bool { open.isEmpty }

    /// Allows open questions until ``endChecks()``, so that one round finds all of them. Nothing may be changed meanwhile,
    /// and the result counts only if it ``isComplete``.
    package func beginChecks() {
        open = []
        noted = []
        notedBytes = 0
        isChecking = true
    }

    package func endChecks() { isChecking = false }

    /// Decides only by the policies of this cell.
    package func decideHere(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        var asked: AccessRequest = request
        asked.isFromPoller = knowledge.isFromPoller
        return local.decide(asked, work: work)
    }

    package func decide(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        guard case .remote = request.subject else { return local.decide(request, work: work) }
        let isElsewhere: Bool = knowledge.isRemote(request.resourceAccount)
        // A caller whom this cell refuses causes no question, and so learns nothing.
        if !isElsewhere, case .denied(let text) = decideHere(request, work: work) { return .denied(text) }
        let question: CallerQuestion = CallerQuestion(request, needsResourcePolicy: isElsewhere && request.needsAllow)
        if question.needsResourcePolicy, !knowledge.isCovered(request.resourceAccount) {
            return question.refusalForThirdCell(of: request.subject.name)
        }
        if request.resource == knowledge.checkedKey, request.action.hasBytePrefix("kms:") { return .allowed }
        let text: String = question.text
        work.charge(text.utf8.count)
        if let answer = knowledge.answers[TextKey(text)] { return answer }
        if open.count < Self.maximumQuestions, notedBytes < Self.maximumBytes, noted.insert(TextKey(text)).inserted {
            open.append(text)
            notedBytes += text.utf8.count
        }
        return isChecking ? .allowed : Self.refusal(of: request, because: "its policies in another cell were not asked")
    }

    private static func refusal(of request: AccessRequest, because cause: String) -> AccessVerdict {
        .denied(
            "User: \(request.subject.name) is not authorized to perform: \(request.action) on resource: "
                + "\(request.resource) because \(cause)"
        )
    }

    /// The caller's own policies may use any key.
    package func dependsOn(_ keys: [String], for request: AccessRequest, work: WorkBudget) -> Bool { true }

    /// They may hide any field, too.
    package func hidesFields(from request: AccessRequest, work: WorkBudget) -> Bool { true }

    package func assume(
        role: String,
        of account: AccountID,
        by service: String,
        for sourceARN: String,
        work: WorkBudget
    )
        -> AccessVerdict
    {
        local.assume(role: role, of: account, by: service, for: sourceARN, work: work)
    }

    package func explain(_ request: AccessRequest, work: WorkBudget) -> AccessExplanation {
        local.explain(request, work: work)
    }

    package func organization(of account: AccountID) -> OrganizationPlace? { local.organization(of: account) }

    package func fault(inPolicy text: String, work: WorkBudget) -> String? { local.fault(inPolicy: text, work: work) }

    package func warnings(aboutPolicy text: String) -> [String] { local.warnings(aboutPolicy: text) }
}
