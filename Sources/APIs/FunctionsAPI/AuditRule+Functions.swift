import AWSWire

extension AuditRule {
    private static let deployment: AuditMembers = """
        FunctionName Role Runtime Handler Description Timeout MemorySize Publish DryRun CodeSha256 \
        RevisionId Tags{} -Environment -Code -ZipFile
        """
    private static let alias: AuditMembers =
        "FunctionName Name FunctionVersion Description RoutingConfig RevisionId"

    static let functions: [String: AuditRule] = [
        "Invoke": data,
        "ReceiveInvocation": data,
        "BeginInvocation": data,
        "ReportInvocation": data,
        "LeaveFunction": data,
        "LaunchFunction": AuditRule(
            .change,
            "FunctionName Version -Environment -Credentials.SecretAccessKey -Credentials.SessionToken"
        ),
        "CreateFunction": AuditRule(.change, deployment, name: "CreateFunction20150331"),
        "UpdateFunctionCode": AuditRule(.change, deployment, name: "UpdateFunctionCode20150331v2"),
        "UpdateFunctionConfiguration": AuditRule(.change, deployment, name: "UpdateFunctionConfiguration20150331v2"),
        "PublishVersion": AuditRule(.change, deployment, name: "PublishVersion20150331"),
        "CreateAlias": AuditRule(.change, alias, name: "CreateAlias20150331"),
        "UpdateAlias": AuditRule(.change, alias, name: "UpdateAlias20150331"),
        "DeleteAlias": AuditRule(.change, alias, name: "DeleteAlias20150331"),
        "PutFunctionConcurrency": AuditRule(
            .change,
            "FunctionName ReservedConcurrentExecutions",
            name: "PutFunctionConcurrency20171031"
        ),
        "DeleteFunctionConcurrency": AuditRule(.change, "FunctionName", name: "DeleteFunctionConcurrency20171031"),
        "AddPermission": AuditRule(
            .change,
            """
            FunctionName Qualifier StatementId Action Principal SourceArn SourceAccount PrincipalOrgID RevisionId \
            -EventSourceToken
            """,
            name: "AddPermission20150331v2"
        ),
        "RemovePermission": AuditRule(
            .change,
            "FunctionName Qualifier StatementId RevisionId",
            name: "RemovePermission20150331v2"
        ),
        "TagResource": AuditRule(.change, "Resource Tags{}", name: "TagResource20170331v2"),
        "UntagResource": AuditRule(.change, "Resource TagKeys", name: "UntagResource20170331v2"),
        "DeleteFunction": AuditRule(.change, "FunctionName Qualifier", name: "DeleteFunction20150331"),
    ]
}
