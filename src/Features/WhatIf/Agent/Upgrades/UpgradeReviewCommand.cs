using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;

namespace Fabric.WhatIf.Agent;

/// <summary><c>fabric-node dry-run-policies</c></summary>
internal static class UpgradeReviewCommand
{
    public static Command Create()
    {
        var command = new Command(UpgradeInput.CommandName,
            "Evaluates the flow records and objects that fabric check upgrade writes to its standard input.") { Hidden = true };
        command.SetAction(async (_, cancellationToken) =>
        {
            UpgradeInput input;
            try
            {
                await using var stdin = Console.OpenStandardInput();
                input = await JsonSerializer.DeserializeAsync(stdin, UpgradeJson.Default.UpgradeInput, cancellationToken)
                    ?? throw new JsonException("it is null");
            }
            catch (JsonException e)
            {
                TextOutput.Stderr.WriteLine($"fabric-node: the input can't be read; use the fabric command of this image's version: {e.Message}");
                return ExitCode.Usage;
            }
            TextOutput.Stdout.WriteLine(JsonSerializer.Serialize(new UpgradeReview(input).Run(), UpgradeJson.Default.UpgradeResult));
            return ExitCode.Ok;
        });
        return command;
    }
}
