using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary><c>fabric encryption</c>, and encryption in <c>fabric mesh</c> and <c>fabric check</c>.</summary>
internal sealed class EncryptionCommands : ICommandSource, IMeshView, IConditionCheck
{
    public string ConditionType => EncryptionFeature.Condition;

    public void AddTo(CommandTree tree) => tree.Add(CommandGroup.Administration, new EncryptionCommand(tree).Make());

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass("encryption", message) : CheckResult.Fail("encryption", message, $"kubectl fabric --node {node} mesh");

    public void WriteDetails(MeshAnswer mesh, TextWriter output)
    {
        if (mesh.Encryption is not { } own)
            return;
        output.Write($"\nencryption: {Names.Of(own.Mode)}, {(own.Keys.IsEmpty ? "no key" : $"public key {string.Join(" and ", own.Keys)}")}\n");
        var table = new Table("PEER", "PACKETS", "PUBLIC KEY", "HANDSHAKE", "RECEIVED", "SENT");
        foreach (var (peer, encryption) in mesh.Peers.Select(p => (p.Peer, p.Encryption!)))
        {
            string?[] session = encryption.Statistics is not { } s ? [null, null, null]
                : [s.LastHandshake is { } at ? Words.Time(at, mesh.At) : "never", Words.Bytes(s.ReceivedBytes), Words.Bytes(s.SentBytes)];
            table.Add([peer.Value, Names.Of(encryption.Protection), encryption.PublicKey?.ToString(), .. session]);
        }
        if (!mesh.Peers.IsEmpty)
            table.Write(output);
    }
}
