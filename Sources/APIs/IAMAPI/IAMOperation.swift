import AWSWire
import EventModel
import IAM

/// An operation with its audit rule. Its body authorizes the caller through the ``IAMRequest``.
struct IAMOperation {
    let audit: AuditRule
    let run: (IAMRequest, @escaping (Result<JSONObject?, IAMError>) -> Void) -> Void

    private static let auditedFields: AuditMembers = """
        UserName GroupName RoleName NewUserName NewGroupName Path NewPath Description MaxSessionDuration PermissionsBoundary \
        AssumeRolePolicyDocument PolicyName PolicyArn PolicyDocument VersionId SetAsDefault AccessKeyId Status Tags TagKeys \
        Url OpenIDConnectProviderArn ClientID ClientIDList ThumbprintList PolicySourceArn -AccessKey.SecretAccessKey
        """
    static let reading: AuditRule = AuditRule(.read, auditedFields)
    private static let changing: AuditRule = AuditRule(.change, auditedFields)

    static func read(_ body: @escaping (IAMRequest) throws(IAMError) -> JSONObject) -> Self {
        Self(audit: reading) { request, respond in
            do throws(IAMError) { respond(.success(try body(request))) } catch { respond(.failure(error)) }
        }
    }

    /// A change with a result.
    static func create(_ body: @escaping (IAMRequest, IAMTransaction) throws(IAMError) -> JSONObject?) -> Self {
        Self(audit: changing) { request, respond in
            request.store.change(
                request.account,
                { change throws(IAMError) in try body(request, change) },
                completion: respond
            )
        }
    }

    static func change(_ body: @escaping (IAMRequest, IAMTransaction) throws(IAMError) -> Void) -> Self {
        create { request, change throws(IAMError) in
            try body(request, change)
            return nil
        }
    }
}

/// The fields that are not plain text in the query protocol. A name has the same shape in all operations.
enum IAMShapes {
    static let input: [WireMember] =
        fields("MaxItems MaxSessionDuration SetAsDefault OnlyAttached", .literal)
        + lists(
            "TagKeys ClientIDList ThumbprintList ActionNames ResourceArns PolicyInputList PermissionsBoundaryPolicyInputList"
        )
        + lists("Tags ContextEntries PolicyExclusionList", of: .structure(lists("ContextKeyValues")))

    static let output: [WireMember] =
        fields("User Group Role Policy PolicyVersion AccessKey AccessKeyLastUsed", entity)
        + lists("PolicyNames ClientIDList ThumbprintList")
        + lists(
            """
            Users Groups Roles Policies Versions Tags AttachedPolicies PolicyUsers PolicyGroups PolicyRoles AccessKeyMetadata \
            OpenIDConnectProviderList EvaluationResults InstanceProfiles SSHPublicKeys MFADevices VirtualMFADevices Certificates \
            ServiceSpecificCredentials
            """,
            of: entity
        )

    private static let entity: WireShape = .structure(
        fields("PermissionsBoundary PermissionsBoundaryDecisionDetail", .structure([]))
            + lists("Tags MatchedStatements", of: .structure([])) + lists("MissingContextValues")
    )

    private static func fields(_ names: String, _ shape: WireShape) -> [WireMember] {
        names.split(separator: " ").map { WireMember(String($0), shape) }
    }

    private static func lists(_ names: String, of element: WireShape = .text) -> [WireMember] {
        fields(names, .list(element, isFlattened: false))
    }
}
