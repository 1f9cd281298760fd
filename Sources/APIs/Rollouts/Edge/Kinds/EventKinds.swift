import Brokers
import EventModel
import Router
import SansIO
import ServiceKit
import WebhookSources

struct BusKind: PieceKind {
    let part: ManagedPart = .buses

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? {
        piece.isDefaultBus ? .zero : site.catalog.bus(piece.busAddress)?.created
    }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        let address = wanted.piece.busAddress
        guard let bus = site.catalog.bus(address) else { return [Step("CreateEventBus", wanted.fields)] }
        let description = wanted.fields["Description"]?.string ?? ""
        let isClaimed = former.union(wanted.claims).attributes.contains("Description")
        let update = Step("UpdateEventBus", ["Name": .string(address.name), "Description": .string(description)])
        return (isClaimed && description != bus.description ?? "" ? [update] : [])
            + wanted.tagSteps(of: address.arn, from: bus.tags, former)
    }

    func deletion(of piece: Piece) -> Step { Step("DeleteEventBus", ["Name": .string(piece.name)]) }

    func obstacle(toDeleting piece: Piece, at site: EdgeSite) -> String? {
        let (address, sources) = (piece.busAddress, site.sources.table)
        if let rule = site.catalog.ruleNames(on: address).first { return "it has the rule \(rule)" }
        if site.catalog.bus(address)?.policy != nil { return "it has a policy" }
        let source = sources.keys(of: piece.account).first {
            $0.region == piece.region && sources[$0]?.bus == piece.name
        }
        let name = source?.name ?? site.brokers.source(beside: piece) { $0.bus == piece.name }
        return name.map { "the source \($0) sends to it" } ?? site.use(of: address.arn)
    }
}

struct PolicyKind: PieceKind {
    let part: ManagedPart = .policies

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? {
        site.catalog.bus(piece.busAddress)?.policy.flatMap { _ in
            BusKind().creation(
                of: Piece(kind: .bus, account: piece.account, region: piece.region, path: piece.path),
                at: site
            )
        }
    }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        let (present, policy) = (site.catalog.bus(wanted.piece.busAddress)?.policy, wanted.fields["Policy"] ?? .null)
        guard present == nil || !isSame(present, policy.string) else { return [] }
        return [Step("PutPermission", ["EventBusName": .string(wanted.piece.name), "Policy": policy])]
    }

    func deletion(of piece: Piece) -> Step {
        Step("RemovePermission", ["EventBusName": .string(piece.name), "RemoveAllPermissions": true])
    }
}

struct RuleKind: PieceKind {
    let part: ManagedPart = .rules

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? { site.rule(of: piece).map { _ in .zero } }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        let (piece, fields) = (wanted.piece, wanted.fields)
        guard let rule = site.rule(of: piece) else { return [Step("PutRule", fields)] }
        let isEqual =
            isSame(rule.pattern, fields["EventPattern"]?.string)
            && isSame(rule.schedule, fields["ScheduleExpression"]?.string)
            && isSame(rule.description, fields["Description"]?.string)
            && rule.state.rawValue == fields["State"]?.string ?? Rule.State.enabled.rawValue
        return (isEqual ? [] : [Step("PutRule", fields)])
            + wanted.tagSteps(of: piece.busAddress.ruleARN(piece.name), from: rule.tags, former)
    }

    func deletion(of piece: Piece) -> Step {
        Step("DeleteRule", ["Name": .string(piece.name), "EventBusName": .string(piece.path[0])])
    }

    func obstacle(toDeleting piece: Piece, at site: EdgeSite) -> String? {
        site.rule(of: piece)?.targets.first.map { "it has the target \($0.id)" }
    }
}

/// Deliveries that wait for a target go on after it is changed or removed, so nothing stands in the way of either.
struct RuleTargetKind: PieceKind {
    let part: ManagedPart = .rules

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? { target(piece, site).map { _ in .zero } }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        let (present, definition) = (target(wanted.piece, site)?.definition, JSONValue.object(wanted.fields))
        guard !isSame(present.map { JSONValue.object($0).text }, definition.text) else { return [] }
        return [step("PutTargets", wanted.piece, "Targets", definition)]
    }

    func deletion(of piece: Piece) -> Step { step("RemoveTargets", piece, "Ids", .string(piece.name)) }

    private func target(_ piece: Piece, _ site: EdgeSite) -> Target? {
        site.rule(of: piece)?.targets.first { $0.id == piece.name }
    }

    private func step(_ operation: String, _ piece: Piece, _ list: String, _ element: JSONValue) -> Step {
        Step(
            operation,
            ["Rule": .string(piece.ruleName), "EventBusName": .string(piece.path[0]), list: .array([element])]
        )
    }
}

extension Piece {
    /// Nobody makes or deletes it. A state only sets its description and tags.
    var isDefaultBus: Bool { kind == .bus && name == BusAddress.defaultName }
}

extension WantedPiece {
    fileprivate func tagSteps(of arn: String, from present: [Tag], _ former: Claims) -> [Step] {
        let (set, removed) = tagChanges(from: present, former)
        let tags = set.map { JSONValue.object(["Key": .string($0.key), "Value": .string($0.value)]) }
        let untag = Step(
            "UntagResource",
            ["ResourceARN": .string(arn), "TagKeys": .array(removed.map(JSONValue.string))]
        )
        let tag = Step("TagResource", ["ResourceARN": .string(arn), "Tags": .array(tags)])
        return (removed.isEmpty ? [] : [untag]) + (set.isEmpty ? [] : [tag])
    }
}
