using System.Text.Encodings.Web;
using System.Text.Json;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Fabric.Node.Agent;

/// <summary>Applies <c>--log-level</c> and <c>--log-format</c>.</summary>
internal static class AgentConsole
{
    private const string TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    public static ILoggingBuilder AddAgentConsole(this ILoggingBuilder logging, NodeOptions options)
    {
        logging.SetMinimumLevel(options.LogLevel);
        return options.LogsJson ? AddEscapedJsonConsole(logging) : logging.AddSimpleConsole(ConfigureText).EscapeMessages();
    }

    private static ILoggingBuilder AddEscapedJsonConsole(ILoggingBuilder logging)
    {
        logging.AddJsonConsole(ConfigureJson).AddConsole(console => console.FormatterName = EscapedJsonFormatter.FormatName);
        logging.Services.AddSingleton<ConsoleFormatter, EscapedJsonFormatter>();
        return logging;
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

    /// <summary>Escapes the characters that the relaxed encoder leaves, such as bidi overrides. The values stay the same for a parser.</summary>
    private sealed class EscapedJsonFormatter(IServiceProvider services) : ConsoleFormatter(FormatName)
    {
        public const string FormatName = "escaped-json";

        // The JSON formatter's type is not public, and the list of formatters includes this one.
        private readonly Lazy<ConsoleFormatter> _json = new(() => services.GetServices<ConsoleFormatter>().Single(f => f.Name == ConsoleFormatterNames.Json));

        public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
        {
            using var line = new StringWriter();
            _json.Value.Write(logEntry, scopeProvider, line);
            new TextOutput(textWriter).WriteDocument(line.ToString());
        }
    }
}
