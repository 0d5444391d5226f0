using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary><c>fabric probe</c>: the part of <c>fabric check</c> that runs in test pods. It answers each line of standard input, until that ends.</summary>
internal static class ProbeCommand
{
    public const string Name = "probe";

    private const string MtuFile = "/sys/class/net/eth0/mtu";

    public static Command Create()
    {
        var idle = new Option<bool>("--idle") { Description = "Only keep the pod running" };
        var command = new Command(Name, "Sends and echoes test packets.") { idle };
        command.Hidden = true;
        command.SetAction((parsed, cancellationToken) =>
            parsed.GetValue(idle) ? Task.Delay(Timeout.Infinite, cancellationToken) : ServeAsync(cancellationToken));
        return command;
    }

    private static async Task ServeAsync(CancellationToken cancellationToken)
    {
        using var server = new EchoServer();
        using var input = new StreamReader(Console.OpenStandardInput());
        while (await input.ReadLineAsync(cancellationToken) is { } line)
        {
            var request = JsonSerializer.Deserialize(line, ProbeJson.Default.ProbeRequest)!;
            ImmutableArray<string?> errors = [.. request.Listeners.Select(listener => server.TryListen(listener, request.Token))];
            var client = new ProbeClient(request.Token, ProbeClient.DefaultTimeout);
            var results = await Task.WhenAll(request.Probes.Select(probe => client.RunAsync(probe, cancellationToken)));
            var mtu = File.Exists(MtuFile) ? int.Parse(File.ReadAllText(MtuFile), CultureInfo.InvariantCulture) : 0;
            TextOutput.Stdout.WriteLine(JsonSerializer.Serialize(new ProbeResponse(mtu, errors, [.. results]), ProbeJson.Default.ProbeResponse));
        }
    }
}
