import { counter, gauge, type Metric } from '../../base/metrics.ts'
import type { DiskProbe } from '../health/disk-probe.ts'
import type { NodeComponents } from '../node-components.ts'

/** Returns the metrics of full and slow disks, and of stepping back. Apache Kafka has none of them. */
export function healthMetrics(nodeId: number, { disks, broker, logs }: NodeComponents): Metric[] {
  const byDir = (name: string, help: string, read: (probe: DiskProbe) => number, metric = gauge) => {
    const samples = disks.probes.map((probe) => ({ value: read(probe), labels: { logDirectory: probe.volume.dir } }))
    return metric(name, help, samples)
  }
  const hasSteppedBack = broker?.health.steppedBack?.brokerId === nodeId
  return [
    byDir('odradek_disk_total_bytes', 'Size of the volume.', ({ volume }) => volume.totalBytes),
    byDir('odradek_disk_usable_bytes', 'Free bytes of the volume.', ({ volume }) => volume.usableBytes),
    byDir('odradek_disk_reserve_bytes', 'Free bytes that producers may not use.', ({ volume }) => volume.reserveBytes),
    byDir('odradek_disk_full', '1 while records are refused for lack of space.', ({ volume }) => Number(volume.isFull)),
    byDir('odradek_disk_probe_seconds', 'Usual time of a small write and its sync.', ({ lowMs }) => lowMs / 1000),
    byDir(
      'odradek_disk_unsynced_bytes',
      'Bytes that wait for the disk, beyond 256 KiB of each segment.',
      ({ volume }) => volume.writeBack?.backlogBytes ?? 0,
    ),
    byDir(
      'odradek_disk_writers_held_seconds_total',
      'Time in which the volume has held at least one writer.',
      ({ volume }) => (volume.writeBack?.pacer.heldMs ?? 0) / 1000,
      counter,
    ),
    counter(
      'odradek_log_dir_removed_bytes_total',
      'Bytes removed for the limit of a directory.',
      logs.limit.removedBytes,
    ),
    gauge('odradek_broker_stepped_back', '1 while this broker has stepped back.', Number(hasSteppedBack)),
    counter(
      'odradek_broker_step_backs_total',
      'Times that this broker has stepped back.',
      broker?.health.stepBacks ?? 0,
    ),
  ]
}
