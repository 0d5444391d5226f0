using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.Encryption.Agent;

/// <summary>The flow priorities of encryption, by table.</summary>
internal static class EncryptionPriority
{
    public static class Classifier
    {
        public const ushort Plaintext = 200;
    }

    internal static Reservations EncryptionPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Classifier, Classifier.Plaintext);
}
