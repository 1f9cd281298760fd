import AWSWire

/// The fields that are not plain text in the query protocol. A name has the same shape in all operations.
enum IAMShapes {
    static let input: [WireMember] =
        fields("MaxItems MaxSessionDuration SetAsDefault OnlyAttached", .literal)
        + fields("ContextProvider", .structure([]))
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

    private static let entity: WireShape = .structure(parts + lists("ResourceSpecificResults", of: .structure(parts)))
    private static let parts: [WireMember] =
        fields(
            "OrganizationsDecisionDetail PermissionsBoundary PermissionsBoundaryDecisionDetail RoleLastUsed",
            .structure([])
        )
        + lists("Tags MatchedStatements", of: .structure([])) + lists("MissingContextValues")

    private static func fields(_ names: String, _ shape: WireShape) -> [WireMember] {
        names.split(separator: " ").map { WireMember(String($0), shape) }
    }

    private static func lists(_ names: String, of element: WireShape = .text) -> [WireMember] {
        fields(names, .list(element, isFlattened: false))
    }
}
