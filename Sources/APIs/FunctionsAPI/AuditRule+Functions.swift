import AWSWire

extension AuditRule {
    static let functions: [String: AuditRule] = [
        "Invoke": data,
        "ReceiveInvocation": data,
        "ReportInvocation": data,
        "LeaveFunction": data,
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
        "TagResource": AuditRule(.change, "Resource Tags", name: "TagResource20170331v2"),
        "UntagResource": AuditRule(.change, "Resource TagKeys", name: "UntagResource20170331v2"),
        "DeleteFunction": AuditRule(.change, "FunctionName Qualifier", name: "DeleteFunction20150331"),
    ]
}
