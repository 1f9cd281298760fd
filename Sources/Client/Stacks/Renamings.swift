import EventModel
import SansIO
import StackResources

/// A Deny may name a resource by its ARN or test its tags, and does not follow a change of them.
///
/// One that the command has read is a risk. No search finds all the others, so they are a note.
extension Planner {
    private struct TagChange {
        let key: TextKey
        let entry: Entry
        let logicalID: String
    }

    mutating func warningsOfRenamings() throws(StackError) -> Warnings {
        let moving: [Entry] = former.sortedEntries.filter { $0.role == .current && !successors(of: $0).isEmpty }
        let changes: [TagChange] = tagChanges(replacing: moving).filter { !isAccepted("tag:" + $0.key.text) }
        guard !moving.isEmpty || !changes.isEmpty else { return Warnings() }
        let denies: [NamedDeny] =
            try survey.denies(of: former.sortedEntries) + survey.attachedDenies(of: former.sortedEntries)
        var warnings: Warnings = Warnings(notes: try notesOnDrift(ofReplaced: moving))
        var renamed: [String] = []
        for entry in moving where !isAccepted(entry.logicalID) {
            renamed.append(entry.logicalID)
            guard let loss = loss(of: entry, to: successors(of: entry), among: denies) else { continue }
            warnings.risks.append(
                "\(entry.logicalID) gets another name, but \(loss). To avoid that, add the new one with that protection, "
                    + "and remove this one in a later deployment. Or add --accept \(entry.logicalID)."
            )
        }
        let retagged: Set<TextKey> = Set(changes.map(\.key))
        for change in changes {
            let key: String = change.key.text
            guard let deny = denies.first(where: { $0.tests(tag: key, of: change.entry) }) else { continue }
            warnings.risks.append(
                "The tag \(key) of \(change.logicalID) changes, and \(deny.title) tests it. "
                    + "If that is intended, add --accept tag:\(key)."
            )
        }
        if !renamed.isEmpty {
            let ids: String = renamed.joined(separator: ", ")
            warnings.notes.append(
                "Guardrails, policies and senders outside the stack keep the former names of: \(ids)."
            )
        }
        if !retagged.isEmpty {
            let keys: String = retagged.sorted().map(\.text).joined(separator: ", ")
            warnings.notes.append(
                "Guardrails and policies outside the stack may test these tags, which change: \(keys)."
            )
        }
        return warnings
    }

    /// The tags that updates change, and those in which a replaced resource differs from each of its heirs.
    private func tagChanges(replacing moving: [Entry]) -> [TagChange] {
        var changes: [TagChange] = []
        for step in steps where !step.isNew && step.changed.contains("Tags") {
            changes += step.changedTags.map {
                TagChange(key: $0, entry: step.entry, logicalID: step.resource.logicalID)
            }
        }
        for entry in moving where !taken.contains(entry.key) {
            guard let present: [Tag] = survey.seen(entry)?.tags else { continue }
            let differences: [Set<TextKey>] = heirs(of: entry).map { (heir: Step) -> Set<TextKey> in
                let wanted: [Tag] = ResourceSpec(owner: "", properties: heir.goal).tags
                let differing: [Tag] = (present + wanted).filter { !present.contains($0) || !wanted.contains($0) }
                return Set(differing.map { TextKey($0.key) })
            }
            let keys: Set<TextKey> = differences.reduce(differences.first ?? []) { $0.intersection($1) }
            changes += keys.sorted().map { TagChange(key: $0, entry: entry, logicalID: entry.logicalID) }
        }
        return changes
    }

    /// A new resource follows the template, and has nothing of what was changed in the former one.
    private mutating func notesOnDrift(ofReplaced moving: [Entry]) throws(StackError) -> [String] {
        var notes: [String] = []
        for entry in moving where survey.deletes(entry) {
            guard case .own(let live, let settings) = try survey.sight(entry),
                let type = ResourceTypes.named(entry.type)
            else { continue }
            let drift: [String] = outsideChanges(of: entry, in: live, seenAs: settings, type: type)
            guard !drift.isEmpty else { continue }
            notes.append(
                "The successor of \(entry.logicalID) lacks what was changed outside the stack: \(drift.joined(separator: ", "))."
            )
        }
        return notes
    }

    private func heirs(of entry: Entry) -> [Step] {
        replaced[entry.key].map { [steps[$0]] } ?? steps.filter { $0.isNew && $0.entry.type == entry.type }
    }

    private func isAccepted(_ word: String) -> Bool { request.accepts.contains { $0 == "*" || $0 == word } }

    /// The ARNs that may take the place of the entry's, as far as their names tell. Removing a resource while another of its type
    /// is added counts as replacing it.
    private func successors(of entry: Entry) -> [String] {
        guard let arn = entry.arn, !Activity.grantsAccess(entry.type), entry.type != "AWS::Lambda::Version" else {
            return []
        }
        if let step = steps.first(where: { $0.entry.key == entry.key }) {
            guard step.changesARN, let name = entry.name, let kind = arn.split(separator: "/").first else { return [] }
            return [String(kind) + (step.goal["Path"]?.string ?? "/") + name]
        }
        guard !taken.contains(entry.key), record.entries[entry.key] != nil || request.abandons.contains(entry.logicalID)
        else { return [] }
        return heirs(of: entry).map { (heir: Step) -> String in
            guard let name = entry.name, arn.hasSuffix(name), let next = heir.change?.name, next != name else {
                return String(arn.prefix { $0 != "/" }) + "/" + Step.unknownValue
            }
            return String(arn.dropLast(name.count)) + next
        }
    }

    /// What the entry has, and its successors would lack. Its own policies stay with it, and the template gives them theirs.
    private func loss(of entry: Entry, to successors: [String], among denies: [NamedDeny]) -> String? {
        let isReplaced: Bool = !taken.contains(entry.key)
        for deny in denies {
            let isOwn: Bool = deny.carrier.key == entry.key || deny.carrier.isPolicy(of: entry)
            let follows: Bool =
                deny.link.map { link in heirs(of: entry).contains { $0.goal.lists(link: link) } } ?? false
            if isOwn, deny.isForeign, isReplaced, !follows { return "\(deny.title) does not follow" }
            if !isOwn, !survey.deletes(deny.carrier), deny.names(entry, butNot: successors) {
                return "\(deny.title) names the former one, and does not cover both"
            }
        }
        guard isReplaced, survey.seen(entry)?.boundary(besides: entry.versions.map(\.properties)) != nil else {
            return nil
        }
        return "the permissions boundary that somebody has given it does not follow"
    }
}

extension Step {
    /// The keys of the tags that it gains or loses, or that get another value.
    fileprivate var changedTags: [TextKey] {
        let present: [Tag] = live?.tags ?? []
        let wanted: [Tag] = ResourceSpec(owner: "", properties: goal).tags
        let own: [Tag] = entry.versions.flatMap { ResourceSpec(owner: "", properties: $0.properties).tags }
        let removed: [Tag] = own.merging([], removing: wanted.map(\.key))
        return Set((wanted.filter { !present.contains($0) } + removed).map { TextKey($0.key) }).sorted()
    }
}
