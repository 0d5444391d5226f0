using System.Text.Json.Nodes;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Node.Agent;
using Fabric.TestSetup;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace Fabric.Node.Tests;

public sealed class LogFormatTests
{
    private const string Reason = "'192.0.2.1' sent {Pod} and {0";

    [Fact]
    public void A_text_line_has_its_components_category() => Assert.EndsWith(
        $"Z warn: Fabric.Datapath.Reconcile.Reconciler[0] Open vSwitch is out of sync, and the agent reconnects: {Reason}\n", LogOutage(),
        StringComparison.Ordinal);

    [Fact]
    public void A_JSON_line_has_named_fields_whose_text_is_unchanged()
    {
        var text = LogOutage(("log-format", "json"));

        var line = JsonNode.Parse(text)!;
        Assert.Equal("Fabric.Datapath.Reconcile.Reconciler", $"{line["Category"]}");
        Assert.Equal(Reason, $"{line["State"]!["Reason"]}");
        Assert.Contains(Reason, text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("text")]
    [InlineData("json")]
    public void The_log_level_applies_to_each_format(string format) => Assert.Empty(LogOutage(("log-format", format), ("log-level", "error")));

    [Fact]
    public void A_text_line_escapes_its_values_and_its_exception()
    {
        var text = Log(LogMarker);

        Assert.EndsWith($"Z warn: tenant[0] it is {Marker.Escaped} System.FormatException: {Marker.Escaped}\n", text, StringComparison.Ordinal);
        Marker.AssertHarmless(text);
    }

    [Fact]
    public void A_JSON_line_escapes_its_values_and_keeps_them_exact()
    {
        var text = Log(LogMarker, ("log-format", "json"));

        Marker.AssertHarmless(text);
        var line = JsonNode.Parse(text)!;
        Assert.Equal(($"it is {Marker.Text}", Marker.Text), ($"{line["Message"]}", $"{line["State"]!["Value"]}"));
    }

    private static void LogMarker(ILoggerFactory loggers) =>
        loggers.CreateLogger("tenant").LogWarning(new FormatException(Marker.Text), "it is {Value}", Marker.Text);

    private static string LogOutage(params (string Name, string Value)[] flags) =>
        Log(loggers => new AgentTelemetry(loggers, new JournalHealth()).SwitchLost(Reason), flags);

    private static string Log(Action<ILoggerFactory> write, params (string Name, string Value)[] flags)
    {
        var options = new NodeOptionsParser(AgentTestOptions.Raw(flags), []).Parse("node")!;
        using var output = new StringWriter();
        using var services = new ServiceCollection().AddLogging(logging => logging.AddAgentConsole(options).ClearProviders()).BuildServiceProvider();
        var format = services.GetRequiredService<IOptions<ConsoleLoggerOptions>>().Value.FormatterName;
        var loggers = services.GetRequiredService<ILoggerFactory>();
        loggers.AddProvider(new CapturedConsole(services.GetServices<ConsoleFormatter>().Single(formatter => formatter.Name == format), output));

        write(loggers);

        return output.ToString();
    }

    /// <summary>Replaces the console, which parallel tests share.</summary>
    private sealed class CapturedConsole(ConsoleFormatter console, TextWriter output, string category = "") : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new CapturedConsole(console, output, categoryName);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            console.Write(new LogEntry<TState>(logLevel, category, eventId, state, exception, formatter), null, output);

        public void Dispose()
        {
        }
    }
}
