using System.Text.Encodings.Web;
using System.Text.Json;
using Fabric.Agent.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;

namespace Fabric.Node.Agent;

/// <summary>Applies <c>--log-level</c> and <c>--log-format</c>.</summary>
internal static class AgentConsole
{
    private const string TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    public static ILoggingBuilder AddAgentConsole(this ILoggingBuilder logging, NodeOptions options)
    {
        logging.SetMinimumLevel(options.LogLevel);
        return options.LogsJson ? logging.AddJsonConsole(ConfigureJson) : logging.AddSimpleConsole(ConfigureText);
    }

    private static void ConfigureText(SimpleConsoleFormatterOptions console)
    {
        console.SingleLine = true;
        console.TimestampFormat = TimestampFormat + " ";
        console.UseUtcTimestamp = true;
        console.ColorBehavior = LoggerColorBehavior.Disabled;
    }

    private static void ConfigureJson(JsonConsoleFormatterOptions console)
    {
        console.TimestampFormat = TimestampFormat;
        console.UseUtcTimestamp = true;
        // The default encoder writes a quote as \u0027. Those digits would hide a quoted address from the redaction of support bundles.
        console.JsonWriterOptions = new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    }
}
