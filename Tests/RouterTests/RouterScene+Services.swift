import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with no service.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) { _ in }
    }
}
