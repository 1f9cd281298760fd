import AdminAPI
import ArgumentParser
import EventModel

/// Finds the cell of what a command names.
extension LocalGroup {
    /// The account of twelve digits or of an ARN; nil for any other text.
    static func account(in text: String) -> String? { AccountID(ARN(text)?.account ?? text)?.description }

    /// The cell that hosts the first of some accounts or ARNs. Any cell can answer about those of other cells.
    func host(ofFirst subjects: [String]) throws -> GroupCell {
        for account in subjects.compactMap(Self.account) {
            if let cell = try hostIfAny(of: account) { return cell }
        }
        return try anyCell()
    }

    /// The cell of an archive, by its ARN or by a name that only one archive of the group has.
    func cell(ofArchive text: String) throws -> GroupCell {
        if let account = ARN(text)?.account { return try host(of: account) }
        let missing: ValidationError = ValidationError("Archive \(text) does not exist.")
        guard text.wholeMatch(of: #/[A-Za-z0-9._-]+/#) != nil else { throw missing }
        let answers: GroupAnswers<[String]> = ask { try $0.client().call(\.archivesNamed, text).arns }
        guard let cell = try self.cells(withOne: "archive", named: text, in: answers).first else { throw missing }
        return cell
    }

    /// The cells that know a resource by its name, given the ARNs that each has for it. Throws unless the name is unique.
    func cells(withOne kind: String, named name: String, in answers: GroupAnswers<[String]>) throws -> [GroupCell] {
        try requireAll(answers, toFind: "the \(kind) \(name)")
        let arns: [String] = Set(answers.found.flatMap(\.value)).sorted()
        guard arns.count <= 1 else {
            let some: String = arns.prefix(10).joined(separator: ", ")
            throw ValidationError("Several \(kind)s have the name \(name). Name one by its ARN: \(some)")
        }
        return answers.found.filter { !$0.value.isEmpty }.map(\.cell)
    }
}
