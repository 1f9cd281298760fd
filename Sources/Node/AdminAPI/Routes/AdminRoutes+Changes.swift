import NodeSettings
import NodeSupport

/// The routes with which commands prepare a change. An earlier release responds to them with status 404, and changes nothing.
extension AdminRoutes {
    package var previewSettings: Route<SettingsPreviewInput, PlanView> {
        .init(
            "POST /config/previews",
            .operator,
            audit: .never,
            summary: "List the consequences of a change of settings"
        )
    }

    package var process: Page<ProcessView> {
        .init("GET /process", .operator, audit: .never, summary: "Identify the program and configuration of this node")
    }
}
