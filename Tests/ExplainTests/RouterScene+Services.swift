import Explain
import Functions
import Polling
import Router

@testable import RouterTestSupport

extension RouterScene {
    /// A scene with explanations, and functions as targets.
    convenience init(settings: RouterSettings = RouterSettings()) {
        self.init(settings: settings) {
            $0.installPolling()
            $0.installExplain()
            $0.installFunctions()
        }
    }
}
