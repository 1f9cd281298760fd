import EventModel
import SansIO
import StackResources

/// Anything in any account may name a resource by its ARN, a pattern, its id, its tags or its key, and would not follow a change of them.
/// No search finds all those users and Denies, so only the user can tell that there are none.
extension Planner {
    private struct Renaming {
        /// What `--accept` takes.
        let word: String
        let text: String
    }

    func risksOfRenamings() -> [String] {
        (replacements + changedProperties + changedTags)
            .filter { (renaming: Renaming) -> Bool in !request.accepts.contains { $0 == "*" || $0 == renaming.word } }
            .map { "\($0.text) If nothing outside the template relies on that, add --accept \($0.word)." }
    }

    /// A rule, a queue or a function that spells out the ARN of a resource does not notice its deletion.
    func risksOfSpelledTargets() -> [String] {
        leavingSubjects.filter(survey.deletes).compactMap { (entry: Entry) -> String? in
            guard let arn = entry.identity?.attributes["Arn"]?.string else { return nil }
            let users: [Step] = steps.filter { (step: Step) -> Bool in
                let text: String = JSONValue.object(step.change == nil ? step.entry.latest.properties : step.goal).text
                return !Activity.hasStatements(step.entry.type)
                    && ["\"", ":"].contains { text.contains("\"" + arn + $0) }
            }
            guard !users.isEmpty, !steps.contains(where: { $0.obstacles.contains(entry.key) }) else { return nil }
            return
                "\(entry.logicalID) is deleted, but these still spell out its ARN: \(users.map(\.resource.logicalID).joined(separator: ", ")). "
                + "To avoid that, change them too."
        }
    }

    /// Removing a resource while another of its type is added counts as replacing it. The alias of a key is a name of that key.
    private var replacements: [Renaming] {
        // The successors of these are changes of code or of routes, and nothing names them.
        let unnamed: [String] = ["AWS::Lambda::Version", Activity.invokeConfig, "AWS::Logs::Delivery"]
        let newTypes: [String] = steps.filter(\.isNew).map(\.entry.type)
        let leaving: [Entry] = leavingEntries
        let policies: [Entry] = leaving.filter { $0.type == Activity.managedPolicy && record.entries[$0.key] != nil }
        return (leavingSubjects + policies).compactMap { (entry: Entry) -> Renaming? in
            let id: String = entry.logicalID
            guard entry.role == .current, !unnamed.contains(entry.type) else { return nil }
            guard !newTypes.contains(entry.type) else {
                let text: String =
                    "\(id) is replaced, or removed while another \(entry.type) is added. The Denies, Allows, senders and waiting events that name it "
                    + "do not follow. To avoid that, add the new one, move them, and remove this one in a later deployment."
                return Renaming(word: id, text: text)
            }
            guard entry.type == "AWS::KMS::Alias", survey.deletes(entry),
                !leaving.contains(where: { $0.type == "AWS::KMS::Key" && survey.deletes($0) && $0.mayNeedAlias(entry) })
            else { return nil }
            return Renaming(word: id, text: "The alias \(id) is deleted, by which a Deny may name its key.")
        }
    }

    private var changedProperties: [Renaming] {
        steps.filter { !$0.isNew }.compactMap { (step: Step) -> Renaming? in
            let former: JSONObject = step.entry.earliest.properties
            let keys: [String] = (KeyAliases.properties + ["TargetKeyId"]).filter { former[$0]?.isBlank == false }
            let id: String = step.resource.logicalID
            return (keys + ["Path"]).first(where: step.changed.contains).map {
                Renaming(word: id, text: "A Deny may hold only with the present \($0) of \(id), which changes.")
            }
        }
    }

    private var changedTags: [Renaming] {
        let retagged: [Step] = steps.filter { !$0.tagChange.lostKeys.isEmpty }
        return Set(retagged.flatMap(\.tagChange.lostKeys)).sorted().map { (key: TextKey) -> Renaming in
            let ids: [String] = retagged.filter { $0.tagChange.lostKeys.contains(key) }.map(\.resource.logicalID)
            let text: String =
                "A policy may test the tag \(key.text) of \(ids.joined(separator: ", ")), which changes or goes."
            return Renaming(word: "tag:" + key.text, text: text)
        }
    }
}
