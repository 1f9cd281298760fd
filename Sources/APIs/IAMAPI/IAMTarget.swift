import AWSWire
import EventModel
import IAM

/// The fields that policies see, besides the entity's name.
struct IAMFields {
    var tags: TagList = TagDialect.iam.list(of: [])
    var removedKeys: [String] = []
    /// The policy that is attached, detached or made the boundary; empty if there is none.
    var policyARN: String = ""
}

/// Declares the operations on a kind of entity. A denied caller does not learn whether the entity exists.
struct IAMTarget<Entity: Sendable> {
    typealias Operation = AWSOperation<Result<Entity, IAMError>, IAMFields>
    typealias Decode = (inout ConstraintChecker, inout IAMFields) throws(AWSError) -> Void

    let store: IAMStore
    private let resolver: Resolver<Result<Entity, IAMError>>
    private var decoders: [Decode] = []
    private var additions: [(Operation) -> Operation] = []

    init(_ store: IAMStore, _ types: [String], find: @escaping (IAMRequest) throws(IAMError) -> Found<Entity>) {
        self.store = store
        let keys = types.isEmpty || types == ["group"] ? [] : ["iam:ResourceTag/"]
        resolver = Resolver(types, keys: keys) { call throws(AWSError) in
            do throws(IAMError) { return try find(IAMRequest(call, store)) } catch { throw AWSError(iam: error) }
        }
    }

    /// Adds to the declaration of each operation.
    func with(decoding decode: Decode? = nil, _ addition: @escaping (Operation) -> Operation) -> Self {
        var target = self
        if let decode { target.decoders.append(decode) }
        target.additions.append(addition)
        return target
    }

    /// Supplies a condition key whose value is the ARN of a policy. Its names in other partitions can only restrict access.
    func showing(_ key: String, _ arn: @escaping (Operation.Decoded) -> String?) -> Self {
        func values(in partitions: @escaping (IAMRequest) -> [String]) -> Operation.Values {
            { decoded in
                guard let text = arn(decoded), !text.isEmpty else { return [] }
                let request = IAMRequest(decoded.call, store)
                return [(key, partitions(request).map { request.named(text, in: $0) })]
            }
        }
        return with { $0.conditions([key], aliases: values { $0.otherPartitions }, values { [$0.partition] }) }
    }

    /// Reads ``IAMFields/policyARN`` from a field, and supplies it as a condition key.
    func showing(_ key: String, from field: String, required: Bool = true) -> Self {
        let decode: Decode = { input, fields throws(AWSError) in
            fields.policyARN = try input.iamARN(field, required: required) ?? ""
        }
        return showing(key) { $0.fields.policyARN }.with(decoding: decode) { $0 }
    }

    func read(_ name: String, _ body: @escaping (IAMRequest, Entity) throws(IAMError) -> JSONObject)
        -> DeclaredOperation
    {
        readLater(name) { request, entity, respond throws(IAMError) in respond(try body(request, entity)) }
    }

    /// Its body either throws or responds once.
    func readLater(
        _ name: String,
        _ body: @escaping (IAMRequest, Entity, @escaping (JSONObject) -> Void) throws(IAMError) -> Void
    ) -> DeclaredOperation {
        operation(name, audit: .iamRead).runLater { _, authorized, respond in
            do throws(IAMError) {
                let (request, entity) = try open(authorized)
                try body(request, entity) { respond(.success($0)) }
            } catch {
                respond(.failure(AWSError(iam: error)))
            }
        }
    }

    /// A change with a result. It is resolved and authorized in its transaction, so no other change comes between.
    func create(_ name: String, _ body: @escaping (IAMRequest, Entity, IAMTransaction) throws(IAMError) -> JSONObject?)
        -> DeclaredOperation
    {
        operation(name, audit: .iamChange).runLater { call, authorized, respond in
            store.change(call.caller.account) { change throws(IAMError) -> JSONObject? in
                let (request, entity) = try open(authorized)
                return try body(request, entity, change)
            } completion: {
                respond($0.mapError(AWSError.init(iam:)))
            }
        }
    }

    func change(_ name: String, _ body: @escaping (IAMRequest, Entity, IAMTransaction) throws(IAMError) -> Void)
        -> DeclaredOperation
    {
        let isRemoval: Bool = ["Delete", "Detach", "Remove"].contains { name.hasPrefix($0) }
        return create(name) { request, entity, change throws(IAMError) in
            change.usesReserve = isRemoval
            try body(request, entity, change)
            return nil
        }
    }

    private func operation(_ name: String, audit: AuditRule) -> Operation {
        let plain = Operation(name, on: resolver, audit: audit, input: IAMShapes.input, output: IAMShapes.output) {
            input throws(AWSError) in
            var fields = IAMFields()
            for decode in decoders { try decode(&input, &fields) }
            return fields
        }
        return additions.reduce(plain) { $1($0) }
    }

    private func open(_ authorized: () throws(AWSError) -> Operation.Decoded) throws(IAMError) -> (IAMRequest, Entity) {
        let decoded: Operation.Decoded
        do throws(AWSError) { decoded = try authorized() } catch { throw IAMError(aws: error) }
        return (IAMRequest(decoded.call, store, decoded.fields), try decoded.address.get())
    }
}

extension IAMTarget where Entity == Void {
    /// The resource `*`.
    init(_ store: IAMStore) { self.init(store, []) { $0.found(.success(()), as: "*") } }
}

extension IAMTarget where Entity == IAMIdentity {
    /// The identity in the field `UserName`, `GroupName` or `RoleName`.
    init(_ store: IAMStore, _ kind: IAMIdentity.Kind) {
        self.init(store, [kind.rawValue]) { request throws(IAMError) in
            request.identity(kind, named: try request.name("\(kind.title)Name"))
        }
    }

    /// Shows policies the boundary that the identity has.
    var showingBoundary: Self { showing(IAMRequest.boundaryKey) { (try? $0.address.get())?.boundary } }
}

typealias NewEntity = (name: String, path: String)

extension IAMTarget where Entity == NewEntity {
    /// The identity or policy that a call would create.
    init(_ store: IAMStore, new type: String, field: String, atMost length: Int = 128) {
        self.init(store, [type]) { request throws(IAMError) in
            let (name, path) = (try request.name(field, atMost: length), try request.path() ?? "/")
            return request.found(.success((name, path)), as: "arn:aws:iam::\(request.account):\(type)\(path)\(name)")
        }
    }
}

extension AuditRule {
    private static let iamFields: AuditMembers = """
        UserName GroupName RoleName NewUserName NewGroupName Path NewPath Description MaxSessionDuration PermissionsBoundary \
        AssumeRolePolicyDocument PolicyName PolicyArn PolicyDocument VersionId SetAsDefault AccessKeyId Status Tags TagKeys \
        Url OpenIDConnectProviderArn ClientID ClientIDList ThumbprintList PolicySourceArn -AccessKey.SecretAccessKey
        """
    fileprivate static let iamRead: AuditRule = AuditRule(.read, iamFields)
    fileprivate static let iamChange: AuditRule = AuditRule(.change, iamFields)
}
