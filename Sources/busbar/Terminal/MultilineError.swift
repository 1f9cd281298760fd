/// An error whose line breaks are the program's own. In any other error, they are escaped.
protocol MultilineError: Error {}
