import EventModel
import SansIO
import StackTemplates

/// The statements that one resource gives to one policy.
struct PlannedPolicy {
    enum Kind: Hashable {
        case bus
        case retainedBus
        case queue
        case inline(PolicyHolder.Kind)
        case managed
        case trust
        case key
        case logs
    }

    let resource: PlannedResource
    let kind: Kind
    /// The bus, queue or identity that has it; nil if that is unknown, or if no other resource can add to it.
    let holder: String?
    /// Of an inline policy.
    var name: String?
    var document: StackValue

    var statements: [StackValue] { document["Statement"].map { $0.list ?? [$0] } ?? [] }

    static func all(of resource: PlannedResource, at site: ResourceSite) -> [PlannedPolicy] {
        let properties: StackValue = resource.properties
        func policies(_ kind: Kind, _ document: StackValue?, of holders: [String?] = [nil]) -> [PlannedPolicy] {
            guard let document else { return [] }
            return holders.map { PlannedPolicy(resource: resource, kind: kind, holder: $0, document: document) }
        }
        switch resource.type {
        case "AWS::Events::EventBus":
            return policies(.bus, properties["Policy"], of: [properties["Name"]?.publicText])
        case "AWS::Events::EventBusPolicy":
            let bus: String? = properties["EventBusName"].map(\.publicText) ?? "default"
            let name: String? = bus.map(site.busName)
            return policies(.bus, document(ofBusStatement: properties, on: name, at: site), of: [name])
        case "AWS::SQS::QueuePolicy", "AWS::SQS::QueueInlinePolicy":
            let paths: [String?] = texts(in: properties["Queues"] ?? properties["Queue"]).map { (url: String?) in
                url.map { ([site.account[...]] + $0.split(separator: "/")).suffix(2).joined(separator: "/") }
            }
            return policies(.queue, properties["PolicyDocument"], of: paths)
        case "AWS::EventsV2::ResourcePolicy": return policies(.retainedBus, properties["PolicyDocument"])
        case "AWS::IAM::ManagedPolicy": return policies(.managed, properties["PolicyDocument"])
        case "AWS::KMS::Key": return policies(.key, properties["KeyPolicy"])
        case "AWS::Logs::ResourcePolicy": return policies(.logs, properties["PolicyDocument"])
        default:
            guard resource.type.hasBytePrefix("AWS::IAM::") else { return [] }
            return policies(.trust, properties["AssumeRolePolicyDocument"]) + inlinePolicies(of: resource)
        }
    }

    /// With the `Version` that it has when it is stored: the merged policy of a bus or a queue gets the latest of its parts.
    func asStored(among all: [PlannedPolicy]) -> PlannedPolicy {
        let latest: String = "2012-10-17"
        guard kind == .bus || kind == .queue, holder != nil, document["Version"]?.publicText != latest,
            all.contains(where: {
                $0.kind == kind && $0.holder.hasSameTexts(as: holder) && $0.document["Version"]?.publicText == latest
            })
        else { return self }
        var stored: PlannedPolicy = self
        stored.document = document.setting("Version", to: StackValue(.string(latest), line: document.line))
        return stored
    }

    /// Those of an identity, or of a resource that is one.
    private static func inlinePolicies(of resource: PlannedResource) -> [PlannedPolicy] {
        let properties: StackValue = resource.properties
        var found: [PlannedPolicy] = []
        for policy in properties["Policies"]?.list ?? [properties] {
            guard let document = policy["PolicyDocument"] else { continue }
            for kind in PolicyHolder.Kind.allCases {
                for holder in texts(in: properties[kind.nameField] ?? properties[kind.listProperty]) {
                    // The `Groups` of a user are its memberships.
                    guard resource.type != "AWS::IAM::User" || kind == .user else { continue }
                    found.append(
                        PlannedPolicy(
                            resource: resource,
                            kind: .inline(kind),
                            holder: holder,
                            name: policy["PolicyName"]?.publicText,
                            document: document
                        )
                    )
                }
            }
        }
        return found
    }

    /// For a grant, the statement that PutPermission makes of it, without its condition.
    private static func document(ofBusStatement properties: StackValue, on bus: String?, at site: ResourceSite)
        -> StackValue
    {
        let envelope: StackValue = StackValue(.object(["Version": "2012-10-17"]), line: properties.line)
        var fields: JSONObject = ["Effect": "Allow", "Action": "events:PutEvents", "Principal": "*"]
        fields["Resource"] = .string(site.busARN(bus ?? ""))
        if let account = properties["Principal"]?.publicText, account != "*" {
            fields["Principal"] = .object(["AWS": .string("arn:\(site.partition):iam::\(account):root")])
        }
        let statement: StackValue = properties["Statement"] ?? StackValue(.object(fields), line: properties.line)
        return envelope.setting("Statement", to: statement.setting("Sid", to: properties["StatementId"]))
    }

    /// Each text of a value or a list once; nil for what is unknown.
    private static func texts(in value: StackValue?) -> [String?] {
        var seen: Set<TextKey?> = []
        return (value.map { $0.list ?? [$0] } ?? []).map(\.publicText).filter { (text: String?) -> Bool in
            seen.insert(text.map { TextKey($0) }).inserted
        }
    }
}
