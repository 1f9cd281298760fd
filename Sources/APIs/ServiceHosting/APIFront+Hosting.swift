import AWSWire
import AccessPolicy
import Authorization
import KeyManagement
import Router

extension APIFront {
    /// Serves APIs to clients and to other cells, and teaches the policy engine their actions.
    package func serve(_ apis: [any APIService], of router: EventRouter) {
        ignoredFields.report = { [weak router] warning in
            let fields = [
                "account": "\(warning.account)", "operation": warning.operation, "field": warning.field,
                "consequence": warning.consequence,
            ]
            let message = "a request sets a field that has no effect"
            router?.notice(.service(ServiceNotice(kind: "ignored \(warning.field)", .warning, message, fields: fields)))
        }
        ignoredFields.isStoreEncrypted = { [weak router] in router?.keys.isStoreEncrypted == true }
        for api in apis {
            let model: ServiceModel = api.model
            serve(api, model: model)
            RemoteOperationClient(model, front: self, router: router)
            RemoteOperationServer(model, front: self, router: router)
        }
        suspensionReason = { [weak router] account in
            guard let router, router.catalog.state.suspended.contains(account) else { return nil }
            return router.suspension(of: account)?.reason
        }
        decider = router.decider
        router.decider.vocabulary = PolicyVocabulary(of: services.all.map(\.model))
    }
}
