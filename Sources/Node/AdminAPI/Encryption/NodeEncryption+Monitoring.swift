import Assembly
import Encryption
import KeyManagement
import RootKeys
import Router

/// Encryption in the status, in `busbar doctor` and in the metrics.
extension NodeEncryption {
    /// Tenants create keys and resources, so reports name only this many.
    private static let maximumNames: Int = 20

    var view: EncryptionView {
        let (status, root) = (router.encryption.status, keys.status)
        var view = EncryptionView(
            state: status.phase.rawValue,
            convertedRows: Int(status.convertedRows),
            completedSteps: Int(status.completedSteps),
            totalSteps: Int(status.totalSteps),
            obstacle: status.obstacle
        )
        guard let wrapped = root.wrapped else { return view }
        view.rootKey = root.rootKey
        view.rootKeySince = wrapped.time
        (view.rootKeyError, view.needsRotation) = (root.failure?.description, root.usesPreviousKey)
        return view
    }

    package func findings(of cell: String) -> [Finding] {
        let status = router.encryption.status
        var findings = router.keys.unavailableKeys.prefix(Self.maximumNames).map { key in
            let remedy = "Its account can enable it, correct its policy, or give the resources another key."
            return Finding(
                .warning,
                "tenantKey",
                key.arn,
                "\(key.reason); paused resources: \(key.resources)",
                remedy: remedy
            )
        }
        if status.phase == .off {
            findings += node.resourcesAskingForEncryption(limit: Self.maximumNames).map(Self.unencrypted)
        } else {
            findings += node.resourcesWithIneffectiveKeys(limit: Self.maximumNames).map(Self.ineffectiveKey)
        }
        if status.phase != .on, let obstacle = status.obstacle {
            let remedy = "Remove the cause. It continues by itself."
            findings.append(Finding(.warning, "encryption", cell, "the conversion waits: \(obstacle)", remedy: remedy))
        }
        if status.authenticationFailures > 0 {
            let problem = "stored values that failed authentication: \(status.authenticationFailures)"
            let remedy = "Run `busbar store scrub`, and find out who can write the data directory."
            findings.append(Finding(.error, "encryption", cell, problem, remedy: remedy))
        }
        return findings
    }

    static func unencrypted(_ arn: String) -> Finding {
        let remedy: String = "Configure encryption.rootKey, and run `busbar encryption enable`."
        return Finding(
            .warning,
            "encryption",
            arn,
            "it asks for encryption, but the store is not encrypted",
            remedy: remedy
        )
    }

    static func ineffectiveKey(_ arn: String) -> Finding {
        let problem: String = "its KMS key did not exist when it was set, so only the account's key protects it"
        let remedy: String = "Its account can create the key or correct its name, and set it on the resource again."
        return Finding(.warning, "tenantKey", arn, problem, remedy: remedy)
    }

    func addMetrics(to page: inout MetricsPage) {
        let status = router.encryption.status
        keys.addMetrics(to: &page)
        page.single("busbar_encryption_enabled", status.phase == .off ? 0 : 1)
        page.single("busbar_encryption_converting", status.phase == .off || status.phase == .on ? 0 : 1)
        page.single("busbar_encryption_authentication_failures_total", status.authenticationFailures)
        page.single("busbar_encryption_erased_total", status.erasedValues)
        page.family("busbar_key_paused_resources")
        for key in router.keys.unavailableKeys.prefix(Self.maximumNames) {
            page.sample("busbar_key_paused_resources", [("key", key.arn)], key.resources)
        }
    }
}
