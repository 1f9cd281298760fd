import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

struct ConnectionType: TableDrivenType {
    private static let lists: [String] = ["BodyParameters", "HeaderParameters", "QueryStringParameters"]
    private static let lattice: PropertyShape = .unsupported(
        "Busbar has no VPC Lattice. It reaches private endpoints if the operator has granted their network"
    )

    private static let parameter: PropertyShape = .object([
        PropertyRule("Key", isRequired: true),
        PropertyRule("Value", isRequired: true),
        PropertyRule("IsValueSecret", .boolean, default: true),
    ])

    private static let http: PropertyShape = .object(lists.map { PropertyRule($0, .list(parameter)) })

    private static let oauth: PropertyShape = .object([
        PropertyRule("AuthorizationEndpoint", isRequired: true),
        PropertyRule("ClientParameters", credentials("ClientID", "ClientSecret"), isRequired: true),
        PropertyRule("HttpMethod", isRequired: true, allowed: .oneOf(["GET", "POST", "PUT"])),
        PropertyRule("OAuthHttpParameters", http),
    ])

    private static func credentials(_ name: String, _ secret: String) -> PropertyShape {
        .object([PropertyRule(name, isRequired: true), PropertyRule(secret, .secret, isRequired: true)])
    }

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::Connection",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [
            PropertyRule("Name"),
            PropertyRule(
                "AuthorizationType",
                isRequired: true,
                allowed: .oneOf(["API_KEY", "BASIC", "OAUTH_CLIENT_CREDENTIALS"])
            ),
            PropertyRule(
                "AuthParameters",
                .object([
                    PropertyRule("ApiKeyAuthParameters", credentials("ApiKeyName", "ApiKeyValue")),
                    PropertyRule("BasicAuthParameters", credentials("Username", "Password")),
                    PropertyRule("OAuthParameters", oauth),
                    PropertyRule("InvocationHttpParameters", http),
                    PropertyRule("ConnectivityParameters", lattice),
                ]),
                isRequired: true
            ),
            PropertyRule("Description"),
            PropertyRule("KmsKeyIdentifier"),
            PropertyRule("InvocationConnectivityParameters", lattice),
        ],
        attributes: ["Arn", "ArnForPolicy", "SecretArn"]
    )

    let row: OperationRow = OperationRow(.events, "Connection").with { row in
        row.aliases = [OperationRow.Alias("Arn", field: "ConnectionArn")]
        row.fingerprint = "ConnectionArn"
        row.keepsHiddenSecrets = true
    }

    func adjust(output: inout JSONObject) { output["ArnForPolicy"] = output["ConnectionArn"]?.withoutRandomSuffix }

    /// An update keeps the HTTP parameters that it does not mention.
    func adjust(request: inout JSONObject, live: JSONObject?) {
        guard live != nil, var parameters = request["AuthParameters"]?.object else { return }
        parameters["InvocationHttpParameters"] = parameters["InvocationHttpParameters"] ?? .object([:])
        if var oauth = parameters["OAuthParameters"]?.object {
            oauth["OAuthHttpParameters"] = oauth["OAuthHttpParameters"] ?? .object([:])
            parameters["OAuthParameters"] = .object(oauth)
        }
        request["AuthParameters"] = .object(parameters)
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        guard let parameters = properties["AuthParameters"], parameters.members != nil else { return properties }
        if let type = properties["AuthorizationType"]?.publicText {
            let needed: String =
                type == "API_KEY" ? "ApiKeyAuthParameters" : type == "BASIC" ? "BasicAuthParameters" : "OAuthParameters"
            var errors: [TemplateError] = ["ApiKeyAuthParameters", "BasicAuthParameters", "OAuthParameters"].compactMap
            {
                $0 == needed ? nil : parameters[$0]?.error("\($0) does not apply to the AuthorizationType \(type)")
            }
            if parameters[needed] == nil {
                errors.append(parameters.error("the AuthorizationType \(type) needs \(needed)"))
            }
            try TemplateErrors.throwIfAny(errors)
        }
        try TemplateErrors.throwIfAny(Self.errors(inTextsOf: parameters))
        return properties.setting("AuthParameters", to: Self.changingParameters(in: parameters, Self.marked))
    }

    /// What cannot be sent in a request.
    private static func errors(inTextsOf parameters: StackValue) -> [TemplateError] {
        var errors: [TemplateError] = []
        if let name = parameters["ApiKeyAuthParameters"]?["ApiKeyName"],
            let fault = name.publicText.flatMap(HTTPField.fault(asNameOfAPIKey:))
        {
            errors.append(name.error(fault))
        }
        let oauth: StackValue? = parameters["OAuthParameters"]
        let names: [StackValue?] = [
            parameters["BasicAuthParameters"]?["Username"], oauth?["ClientParameters"]?["ClientID"],
        ]
        for case let name? in names where name.publicText?.utf8.contains(UInt8(ascii: ":")) == true {
            errors.append(name.error("a Username or ClientID cannot have a colon"))
        }
        let secrets: [StackValue?] = [
            parameters["BasicAuthParameters"]?["Password"], oauth?["ClientParameters"]?["ClientSecret"],
            parameters["ApiKeyAuthParameters"]?["ApiKeyValue"],
        ]
        for case let value? in names + secrets {
            guard value.text?.utf8.contains(where: { $0 < 0x20 && $0 != 0x09 || $0 == 0x7F }) == true else { continue }
            errors.append(value.error("a credential cannot have a line break or another control character"))
        }
        for case let lists? in [parameters["InvocationHttpParameters"], oauth?["OAuthHttpParameters"]] {
            for case let key? in (lists["HeaderParameters"]?.list ?? []).map({ $0["Key"] }) {
                errors += TargetChecks.errors(inHeaderName: key.publicText, at: key)
            }
        }
        return errors
    }

    /// The service does not return the secret values of parameters.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let visible: StackValue = Self.changingParameters(in: StackValue(.object(spec.properties))) { parameter in
            parameter["IsValueSecret"]?.text == "false" ? parameter : parameter.setting("Value", to: StackValue(.null))
        }
        return schema.differences(of: live.properties, from: visible.json?.object ?? spec.properties)
    }

    /// A template's parameter is secret unless it says otherwise, while the API assumes the opposite.
    private static func marked(_ parameter: StackValue) -> StackValue {
        guard parameter["IsValueSecret"]?.text != "false", var value = parameter["Value"] else { return parameter }
        value.isSecret = true
        let flag: StackValue = parameter["IsValueSecret"] ?? StackValue(true, line: parameter.line)
        return parameter.setting("Value", to: value).setting("IsValueSecret", to: flag)
    }

    /// Changes the elements of all lists, which are the HTTP parameters.
    private static func changingParameters(in value: StackValue, _ change: (StackValue) -> StackValue) -> StackValue {
        var result: StackValue = value
        if let list = value.list { result.content = .list(list.map(change)) }
        if let members = value.members {
            result.content = .mapping(
                members.map { StackValue.Member(key: $0.key, value: changingParameters(in: $0.value, change)) }
            )
        }
        return result
    }
}
