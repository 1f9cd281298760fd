import AWSWire

extension AuditRule {
    static var keys: [String: AuditRule] {
        let key = AuditRule(.change, "KeyId")
        let alias = AuditRule(.change, "AliasName TargetKeyId")
        return [
            "CreateKey": AuditRule(
                .change,
                "Description Policy BypassPolicyLockoutSafetyCheck KeySpec KeyUsage Tags KeyMetadata"
            ),
            "EnableKey": key, "DisableKey": key, "CancelKeyDeletion": key, "DisableKeyRotation": key,
            "RotateKeyOnDemand": key,
            "UpdateKeyDescription": AuditRule(.change, "KeyId Description"),
            "ScheduleKeyDeletion": AuditRule(.change, "KeyId PendingWindowInDays DeletionDate"),
            "PutKeyPolicy": AuditRule(.change, "KeyId PolicyName Policy BypassPolicyLockoutSafetyCheck"),
            "TagResource": AuditRule(.change, "KeyId Tags"),
            "UntagResource": AuditRule(.change, "KeyId TagKeys"),
            "EnableKeyRotation": AuditRule(.change, "KeyId RotationPeriodInDays"),
            "CreateAlias": alias, "UpdateAlias": alias, "DeleteAlias": alias,
            "Encrypt": .data, "Decrypt": .data, "ReEncrypt": .data, "GenerateDataKey": .data,
            "GenerateDataKeyWithoutPlaintext": .data,
        ]
    }
}
