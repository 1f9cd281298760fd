/// The section `console`, which turns on the web console.
package struct ConsoleSettings: Sendable {
    /// A link that signs in with an access key. Only a development node has such links.
    package struct Link: Sendable {
        /// Random, and valid until the process ends. So the browser's history gets no secret key.
        package let code: String
        package let accessKeyID: String
        package let secret: String

        package init(code: String, accessKeyID: String, secret: String) {
            (self.code, self.accessKeyID, self.secret) = (code, accessKeyID, secret)
        }
    }

    package var sessionMinutes: Int = 60
    package var links: [Link] = []

    package init(links: [Link]) { self.links = links }

    init(_ reader: ConfigurationReader) {
        sessionMinutes = reader.integer("sessionMinutes", in: 1...720) ?? sessionMinutes
        reader.finish()
    }
}
