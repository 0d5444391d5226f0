using System.Globalization;
using System.Xml.Linq;

namespace Fabric.TestRunner;

/// <summary>Reads the test platform's result file.</summary>
internal static class TrxFile
{
    private static readonly XNamespace s_trx = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    public static List<TestResult> Parse(string text) => [.. XDocument.Parse(text).Descendants(s_trx + "UnitTestResult").Select(Read)];

    private static TestResult Read(XElement test)
    {
        var outcome = (string?)test.Attribute("outcome") switch { "Passed" => Outcome.Passed, "NotExecuted" => Outcome.Skipped, _ => Outcome.Failed };
        string[] parts = outcome switch
        {
            Outcome.Failed => [Text("Message"), Text("StackTrace"), Text("StdOut"), Text("StdErr")],
            Outcome.Skipped => [Text("Message") is { Length: > 0 } reason ? reason : Text("StdOut")],
            Outcome.Passed => [],
        };
        return new TestResult((string)test.Attribute("testName")!, outcome,
            TimeSpan.Parse((string?)test.Attribute("duration") ?? "0", CultureInfo.InvariantCulture), string.Join('\n', parts.Where(part => part.Length > 0)));

        string Text(string element) => string.Concat(test.Descendants(s_trx + element).Select(found => found.Value)).TrimEnd();
    }
}
