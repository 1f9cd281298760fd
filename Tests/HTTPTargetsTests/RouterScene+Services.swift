import HTTPTargets
import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with HTTP targets.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) { $0.installHTTPTargets() }
    }
}
