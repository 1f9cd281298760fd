import EventModel
import SansIO
import TemplateTree

/// The expansion of one `AWS::Serverless::Function`.
final class ServerlessFunction {
    /// Lambda's function has these under the same name, and its type decides which it supports.
    private static let passedProperties: String = """
        FunctionName Handler Runtime MemorySize Timeout Environment Architectures EphemeralStorage LoggingConfig \
        ReservedConcurrentExecutions PackageType ImageConfig VpcConfig Layers KmsKeyArn FileSystemConfigs SnapStart \
        CodeSigningConfigArn RuntimeManagementConfig RecursiveLoop
        """

    let id: String
    let output: ServerlessOutput
    let nodes: ServerlessNodes
    /// The grants of the role that is generated unless the function names one.
    var grants: ServerlessGrants = ServerlessGrants()
    /// The logical id of the alias, which events then invoke.
    private(set) var aliasID: String?
    /// With `PropagateTags`, the tags of all generated resources that SAM can tag.
    private(set) var propagatedTags: TemplateNode?
    private let resource: TemplateNode

    init(id: String, resource: TemplateNode, output: ServerlessOutput) {
        self.id = id
        self.resource = resource
        self.output = output
        nodes = ServerlessNodes(line: resource.line)
    }

    /// The attributes that generated resources inherit.
    private var inheritedAttributes: [TemplateNode.Member] {
        ServerlessNodes.members([
            "Condition": resource["Condition"], "DeletionPolicy": resource["DeletionPolicy"],
            "UpdateReplacePolicy": resource["UpdateReplacePolicy"],
        ])
    }

    var deletionPolicy: TemplateNode? { resource["DeletionPolicy"] }

    func expand(globals: ServerlessGlobals) {
        guard output.accepts(id: id, of: resource) else { return }
        _ = ServerlessFields.read(globals.properties(of: resource), of: "a function", output: output) { expand($0) }
    }

    /// Adds a resource with the inherited attributes, unless `attributes` has others.
    func generate(
        _ id: String,
        _ type: String,
        _ properties: TemplateNode,
        attributes: KeyValuePairs<String, TemplateNode?> = [:]
    ) {
        let own: [TemplateNode.Member] = ServerlessNodes.members(attributes)
        let inherited: [TemplateNode.Member] = inheritedAttributes.filter { member in
            !own.contains { $0.key == member.key }
        }
        let nodes: ServerlessNodes = ServerlessNodes(line: properties.line)
        output.add(id, nodes.mapping(["Type": nodes.text(type), "Properties": properties], and: inherited + own))
    }

    /// Uses the ARN of a generated resource where `value` is missing, or where its `Fn::If` chooses `AWS::NoValue`.
    ///
    /// `make` is called if that can happen, with the resource's own condition if it needs one.
    func completing(
        _ value: TemplateNode?,
        with generated: TemplateNode,
        make: (_ condition: TemplateNode?) -> Void
    ) -> TemplateNode {
        guard let value, !ServerlessNodes.isNoValue(value) else {
            make(nil)
            return generated
        }
        guard let choice = ServerlessNodes.Choice(value) else { return value }
        let nodes: ServerlessNodes = ServerlessNodes(line: value.line)
        let lacksFirst: Bool = ServerlessNodes.isNoValue(choice.whenTrue)
        let lacksSecond: Bool = ServerlessNodes.isNoValue(choice.whenFalse)
        if lacksFirst, lacksSecond {
            make(nil)
            return generated
        }
        guard lacksFirst || lacksSecond else { return value }
        var condition: String = choice.condition
        if lacksSecond { condition = output.addCondition("NOT\(condition)", combine("Fn::Not", [condition], nodes)) }
        if let own = resource["Condition"]?.text {
            condition = output.addCondition("\(own)AND\(condition)", combine("Fn::And", [own, condition], nodes))
        }
        make(nodes.text(condition))
        return nodes.choice(
            choice.condition,
            lacksFirst ? generated : choice.whenTrue,
            lacksSecond ? generated : choice.whenFalse
        )
    }

    private func combine(_ function: String, _ conditions: [String], _ nodes: ServerlessNodes) -> TemplateNode {
        nodes.call(function, conditions.map { nodes.mapping(["Condition": nodes.text($0)]) })
    }

    private func expand(_ fields: ServerlessFields) {
        let tags: [TemplateNode] = tags(fields.take("Tags"))
        if fields.flag("PropagateTags"), !tags.isEmpty { propagatedTags = nodes.list(tags) }
        let creator: TemplateNode = nodes.mapping(["Key": nodes.text("lambda:createdBy"), "Value": nodes.text("SAM")])
        let allTags: TemplateNode = propagatedTags ?? nodes.list([creator] + tags)
        grants.attach(nodes.text("AWSLambdaBasicExecutionRole"))

        var properties: [TemplateNode.Member] = fields.take(all: Self.passedProperties)
        properties += ServerlessNodes.members([
            "Code": code(fields), "Description": description(fields), "TracingConfig": tracing(fields.take("Tracing")),
            "DeadLetterConfig": deadLetterConfig(fields.take("DeadLetterQueue")), "Tags": allTags,
        ])
        if let network = fields.node["VpcConfig"], !ServerlessNodes.isNull(network) {
            grants.attach(nodes.text("AWSLambdaVPCAccessExecutionRole"))
        }
        let aliasName: TemplateNode? = fields.take("AutoPublishAlias")
        aliasID = aliasName.map { idOfAlias(named: $0) }
        addEventInvokeConfig(fields.take("EventInvokeConfig"), qualifier: aliasName)
        let policies: TemplateNode? = fields.take("Policies")
        grants.add(policies, toRole: "\(id)Role", output: output)
        addEvents(fields.take("Events"))
        properties.append(.init(key: "Role", value: role(fields, tags: allTags, policies: policies)))

        let attributes: [TemplateNode.Member] = (resource.members ?? []).filter {
            !["Type", "Properties", "IgnoreGlobals"].contains($0.key)
        }
        let type: TemplateNode = nodes.text("AWS::Lambda::Function")
        output.add(
            id,
            nodes.mapping(["Type": type, "Properties": nodes.mapping([:], and: properties)], and: attributes)
        )
        if let aliasName { addAlias(aliasName, of: properties, fields) }
        // Outputs refer to the URL by this id. A plan lists it as an unsupported type.
        if let url = fields.take("FunctionUrlConfig") { generate("\(id)Url", "AWS::Lambda::Url", url) }
    }

    private func role(_ fields: ServerlessFields, tags: TemplateNode, policies: TemplateNode?) -> TemplateNode {
        let properties: TemplateNode = nodes.mapping([
            "AssumeRolePolicyDocument": fields.take("AssumeRolePolicyDocument")
                ?? nodes.trustPolicy(for: "lambda.amazonaws.com"),
            "ManagedPolicyArns": nodes.list(grants.managed),
            "Policies": grants.inline.isEmpty ? nil : nodes.list(grants.inline),
            "Path": fields.take("RolePath"), "PermissionsBoundary": fields.take("PermissionsBoundary"), "Tags": tags,
        ])
        var isGenerated: Bool = false
        let arn: TemplateNode = completing(fields.take("Role"), with: nodes.arn(of: "\(id)Role")) { condition in
            isGenerated = true
            generate("\(id)Role", "AWS::IAM::Role", properties, attributes: ["Condition": condition])
        }
        if !isGenerated, let policies {
            output.leaveOut(policies, "Policies of a function that has a Role have no effect. Give them to that role")
        }
        return arn
    }

    private func tags(_ given: TemplateNode?) -> [TemplateNode] {
        (ServerlessFields.members(of: given, "a function's Tags", output: output) ?? []).map { tag in
            let nodes: ServerlessNodes = ServerlessNodes(line: tag.value.line)
            if tag.key == "lambda:createdBy" { output.refuse(tag.value, "SAM sets the tag lambda:createdBy itself") }
            let value: TemplateNode = ServerlessNodes.isNull(tag.value) ? nodes.text("") : tag.value
            return nodes.mapping(["Key": nodes.text(tag.key), "Value": value])
        }
    }

    private func code(_ fields: ServerlessFields) -> TemplateNode? {
        // `Globals` may give a location to a function that has its code in another form.
        let location: TemplateNode? = fields.take("CodeUri")
        if let source = fields.take("InlineCode") {
            return ServerlessNodes(line: source.line).mapping(["ZipFile": source])
        }
        if let image = fields.take("ImageUri") { return ServerlessNodes(line: image.line).mapping(["ImageUri": image]) }
        // As for `sam package`, the template's folder is the default.
        guard let location else { return self.nodes.text(".") }
        let nodes: ServerlessNodes = ServerlessNodes(line: location.line)
        if let text = location.text, text.hasBytePrefix("s3://") {
            let parts: [TemplateNode] = text.dropFirst(5).split(separator: "/", maxSplits: 1).map {
                nodes.text(String($0))
            }
            return nodes.mapping(["S3Bucket": parts.first, "S3Key": parts.dropFirst().first ?? nodes.text("")])
        }
        guard location.text == nil, !ServerlessNodes.isIntrinsic(location) else { return location }
        return ServerlessFields.read(location, of: "CodeUri", output: output) {
            nodes.mapping([
                "S3Bucket": $0.require("Bucket"), "S3Key": $0.require("Key"), "S3ObjectVersion": $0.take("Version"),
            ])
        }
    }

    /// `AutoPublishCodeSha256` joins the description, so that Lambda sees a change and publishes a version.
    private func description(_ fields: ServerlessFields) -> TemplateNode? {
        let description: TemplateNode? = fields.take("Description")
        guard let digest = fields.take("AutoPublishCodeSha256") else { return description }
        guard let description else { return digest }
        let nodes: ServerlessNodes = ServerlessNodes(line: description.line)
        if let first = description.text, let second = digest.text { return nodes.text("\(first) \(second)") }
        return nodes.call("Fn::Join", [nodes.text(" "), nodes.list([description, digest])])
    }

    private func tracing(_ mode: TemplateNode?) -> TemplateNode? {
        guard let mode, mode.text != "Disabled" else { return nil }
        grants.attach(nodes.text("AWSXrayWriteOnlyAccess"))
        return ServerlessNodes(line: mode.line).mapping(["Mode": mode])
    }
}
