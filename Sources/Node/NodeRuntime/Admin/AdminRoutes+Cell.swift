extension AdminRoutes {
    /// Whether a path is about the cell. A lone node has no such pages.
    static func isAboutCell(_ target: String) -> Bool {
        let path = target.prefix { $0 != "?" }
        return path == "/cell" || path.hasPrefix("/cell/")
    }
}
